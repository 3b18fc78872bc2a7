//! Tests that PNG files record their physical size.

use crate::common::{folder, scenario_text};

/// Divides the width in the `IHDR` chunk by the pixels per metre in the `pHYs` chunk.
fn width_mm(png: &[u8]) -> f64 {
    let chunk = |name: &[u8]| png.windows(4).position(|bytes| bytes == name).expect("the chunk exists") + 4;
    let number = |offset: usize| u32::from_be_bytes(png[offset..offset + 4].try_into().unwrap());
    let density = chunk(b"pHYs");
    assert!(density < chunk(b"IDAT"));
    assert_eq!(number(density), number(density + 4), "pixels are square");
    assert_eq!(png[density + 8], 1, "the unit is the metre");
    1000.0 * f64::from(number(chunk(b"IHDR"))) / f64::from(number(density))
}

#[test]
fn png_has_requested_physical_width() {
    let folder = folder(&[("a.json", &scenario_text("folders/small"))]);
    folder.run_ok("run a.json -o out");
    for (command, expected_mm) in [
        ("plot out --figure latency --width 85mm", 85.0),
        ("plot out --figure latency --width 85mm --font-size 9pt", 85.0),
        // The default is 960 pixels at 96 dpi.
        ("plot out --figure latency", 254.0),
        ("trace a.json --to 20ms --format png --width 180mm", 180.0),
    ] {
        folder.run_ok(&format!("{command} -o figure.png"));
        let found_mm = width_mm(&std::fs::read(folder.join("figure.png")).unwrap());
        assert!((found_mm - expected_mm).abs() < 0.15, "{command}: {found_mm}");
    }
}
