//! The interface to JavaScript: buffer management, the entry point for requests, and progress and panic callbacks.

use std::panic;

use crate::requests;

#[link(wasm_import_module = "page")]
unsafe extern "C" {
    /// Reports the completed fraction of the work, from 0 to 1.
    safe fn progress(share: f64);
    /// Reports the message of a panic, after which the module aborts.
    fn panicked(text: *const u8, length: usize);
}

/// Allocates a buffer of `length` bytes for a request.
#[unsafe(no_mangle)]
pub extern "C" fn room(length: usize) -> *mut u8 {
    Box::into_raw(vec![0_u8; length].into_boxed_slice()).cast()
}

/// Frees the buffer of a response that has been read.
///
/// # Safety
/// `place` and `length` must have been returned by [`answer`], and may be released only once.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn release(place: *mut u8, length: usize) {
    // SAFETY: this is the box that `answer` leaked.
    drop(unsafe { Box::from_raw(std::ptr::slice_from_raw_parts_mut(place, length)) });
}

/// Handles a request and frees its buffer. Returns the response's address in the upper 32 bits and its length in the
/// lower 32.
///
/// # Safety
/// `place` must be a buffer that [`room`] allocated with this `length`, filled with the request.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn answer(place: *mut u8, length: usize) -> u64 {
    panic::set_hook(Box::new(|info| {
        let text = info.to_string();
        // SAFETY: the text outlives the call.
        unsafe { panicked(text.as_ptr(), text.len()) };
    }));
    // SAFETY: this is the box that `room` leaked.
    let request = unsafe { Box::from_raw(std::ptr::slice_from_raw_parts_mut(place, length)) };
    let response = requests::handle_request(&request, |fraction| progress(fraction)).into_bytes().into_boxed_slice();
    let length = response.len() as u64;
    (Box::into_raw(response).cast::<u8>() as u64) << 32 | length
}
