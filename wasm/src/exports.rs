//! What the module shares with JavaScript: memory, one function, and what it says while it works.

use std::panic;

use crate::answers;

#[link(wasm_import_module = "page")]
unsafe extern "C" {
    /// How much of the work is done, from 0 to 1.
    safe fn progress(share: f64);
    /// The program has a bug and ends with this text.
    fn panicked(text: *const u8, length: usize);
}

/// Room for a request.
#[unsafe(no_mangle)]
pub extern "C" fn room(length: usize) -> *mut u8 {
    Box::into_raw(vec![0_u8; length].into_boxed_slice()).cast()
}

/// Takes back the room of an answer that was read.
///
/// # Safety
/// Place and length are those that [`answer`] has returned, once.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn release(place: *mut u8, length: usize) {
    // SAFETY: it is the box that `answer` gave away.
    drop(unsafe { Box::from_raw(std::ptr::slice_from_raw_parts_mut(place, length)) });
}

/// Answers a request, whose room it takes back. Returns the place of the answer in the upper half, its length in the lower.
///
/// # Safety
/// The request fills room that [`room`] has made with this length.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn answer(place: *mut u8, length: usize) -> u64 {
    panic::set_hook(Box::new(|info| {
        let text = info.to_string();
        // SAFETY: the text outlives the call.
        unsafe { panicked(text.as_ptr(), text.len()) };
    }));
    // SAFETY: it is the box that `room` gave away.
    let request = unsafe { Box::from_raw(std::ptr::slice_from_raw_parts_mut(place, length)) };
    let answer = answers::answer(&request, |share| progress(share)).into_bytes().into_boxed_slice();
    let length = answer.len() as u64;
    (Box::into_raw(answer).cast::<u8>() as u64) << 32 | length
}
