//! The supersampled bitmap on which `plotters` draws.
//!
//! Most of a figure is white. So the bitmap consists of square tiles, and only those that are drawn on take memory and
//! time.

use std::convert::Infallible;

use plotters_backend::{BackendColor, BackendCoord, BackendStyle, DrawingBackend, DrawingErrorKind, rasterizer};

/// The number of samples along each side of a tile. An output pixel is the mean of 2×2 samples.
const TILE_SIZE: usize = 8;

/// A colour as `0xRRGGBB`. Red and blue have spare bits above them, so one addition or multiplication handles both.
type Sample = u32;
const RED_AND_BLUE: Sample = 0xff_00ff;
const GREEN: Sample = 0x00_ff00;
const WHITE: Sample = 0xff_ffff;
const OPAQUE: u32 = 256;

type Tile = [[Sample; TILE_SIZE]; TILE_SIZE];
type DrawResult = Result<(), DrawingErrorKind<Infallible>>;

pub struct Bitmap {
    /// The size of the picture, in pixels.
    pub width: usize,
    pub height: usize,
    tiles_across: usize,
    /// The tiles in row-major order; `None` for a tile that is still white.
    tiles: Vec<Option<Box<Tile>>>,
}

impl Bitmap {
    pub(crate) fn white(width: usize, height: usize) -> Bitmap {
        let tiles_across = (2 * width).div_ceil(TILE_SIZE);
        let tiles = vec![None; tiles_across * (2 * height).div_ceil(TILE_SIZE)];
        Bitmap { width, height, tiles_across, tiles }
    }

    /// Writes the red, green and blue of each pixel in row `y` of the picture.
    pub(crate) fn read_row(&self, y: usize, pixels: &mut [[u8; 3]]) {
        pixels.as_flattened_mut().fill(255);
        let tiles = &self.tiles[2 * y / TILE_SIZE * self.tiles_across..][..self.tiles_across];
        for (column, tile) in tiles.iter().enumerate() {
            let Some(tile) = tile else { continue };
            let upper = &tile[2 * y % TILE_SIZE];
            let lower = &tile[2 * y % TILE_SIZE + 1];
            for x in 0..TILE_SIZE / 2 {
                if let Some(pixel) = pixels.get_mut(column * TILE_SIZE / 2 + x) {
                    *pixel = mean([upper[2 * x], upper[2 * x + 1], lower[2 * x], lower[2 * x + 1]]);
                }
            }
        }
    }

    /// Paints the rectangle of samples between two corners, both included.
    fn fill(&mut self, from: BackendCoord, to: BackendCoord, color: BackendColor) {
        let left = from.0.min(to.0).max(0);
        let right = from.0.max(to.0).min(2 * self.width as i32 - 1);
        let top = from.1.min(to.1).max(0);
        let bottom = from.1.max(to.1).min(2 * self.height as i32 - 1);
        if left > right {
            return;
        }

        let (left, right) = (left as usize, right as usize);
        let (paint, opacity) = paint_and_opacity(color);
        for y in top..bottom + 1 {
            for column in left / TILE_SIZE..right / TILE_SIZE + 1 {
                let start = column * TILE_SIZE;
                let Some(samples) = self.samples_to_paint(start, y as usize, paint) else { continue };
                for sample in &mut samples[left.saturating_sub(start)..TILE_SIZE.min(right + 1 - start)] {
                    *sample = blend(*sample, paint, opacity);
                }
            }
        }
    }

    /// Returns the tile row that contains sample `(x, y)`, or `None` if `paint` would not change the tile.
    #[inline(always)]
    fn samples_to_paint(&mut self, x: usize, y: usize, paint: Sample) -> Option<&mut [Sample; TILE_SIZE]> {
        let tile = &mut self.tiles[y / TILE_SIZE * self.tiles_across + x / TILE_SIZE];
        let tile = match tile {
            Some(tile) => tile,
            None if paint == WHITE => return None,
            None => tile.insert(Box::new([[WHITE; TILE_SIZE]; TILE_SIZE])),
        };
        Some(&mut tile[y % TILE_SIZE])
    }
}

#[inline(always)]
fn blend(sample: Sample, paint: Sample, opacity: u32) -> Sample {
    if opacity == OPAQUE {
        return paint;
    }
    let red_and_blue = (paint & RED_AND_BLUE) * opacity + (sample & RED_AND_BLUE) * (OPAQUE - opacity);
    let green = (paint & GREEN) * opacity + (sample & GREEN) * (OPAQUE - opacity);
    // Half of the divisor is added to each channel, so that the division rounds.
    (((red_and_blue + 0x80_0080) / OPAQUE) & RED_AND_BLUE) | (((green + 0x8000) / OPAQUE) & GREEN)
}

#[inline(always)]
fn paint_and_opacity(color: BackendColor) -> (Sample, u32) {
    let (red, green, blue) = color.rgb;
    let opacity = (color.alpha * f64::from(OPAQUE)) as u32;
    (Sample::from_be_bytes([0, red, green, blue]), opacity.min(OPAQUE))
}

#[inline(always)]
fn mean([a, b, c, d]: [Sample; 4]) -> [u8; 3] {
    let red_and_blue = ((a & RED_AND_BLUE) + (b & RED_AND_BLUE) + (c & RED_AND_BLUE) + (d & RED_AND_BLUE)) / 4;
    let green = ((a & GREEN) + (b & GREEN) + (c & GREEN) + (d & GREEN)) / 4;
    [(red_and_blue >> 16) as u8, (green >> 8) as u8, red_and_blue as u8]
}

impl DrawingBackend for &mut Bitmap {
    type ErrorType = Infallible;

    fn get_size(&self) -> (u32, u32) {
        (2 * self.width as u32, 2 * self.height as u32)
    }

    fn ensure_prepared(&mut self) -> DrawResult {
        Ok(())
    }

    fn present(&mut self) -> DrawResult {
        Ok(())
    }

    #[inline(always)]
    fn draw_pixel(&mut self, (x, y): BackendCoord, color: BackendColor) -> DrawResult {
        let (paint, opacity) = paint_and_opacity(color);
        let is_inside = (0..2 * self.width as i32).contains(&x) && (0..2 * self.height as i32).contains(&y);
        if opacity == 0 || !is_inside {
            return Ok(());
        }
        if let Some(samples) = self.samples_to_paint(x as usize, y as usize, paint) {
            let sample = &mut samples[x as usize % TILE_SIZE];
            *sample = blend(*sample, paint, opacity);
        }
        Ok(())
    }

    fn draw_line<S: BackendStyle>(&mut self, from: BackendCoord, to: BackendCoord, style: &S) -> DrawResult {
        let is_slanted = from.0 != to.0 && from.1 != to.1;
        if is_slanted || style.stroke_width() != 1 {
            return rasterizer::draw_line(self, from, to, style);
        }
        self.fill(from, to, style.color());
        Ok(())
    }

    /// Fills axis-aligned rectangles (bars, cells and grid lines) directly, without a scanline sweep.
    fn fill_polygon<S: BackendStyle, I: IntoIterator<Item = BackendCoord>>(
        &mut self,
        corners: I,
        style: &S,
    ) -> DrawResult {
        let corners = Vec::from_iter(corners);
        if let [first, second, third, fourth] = corners[..] {
            let other_corners = [(first.0, third.1), (third.0, first.1)];
            if other_corners == [second, fourth] || other_corners == [fourth, second] {
                self.fill(first, third, style.color());
                return Ok(());
            }
        }
        rasterizer::fill_polygon(self, &corners, style)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pixel_is_mean_of_four_samples() {
        let mut bitmap = Bitmap::white(5, 1);
        bitmap.fill((-9, -9), (2, 9), BackendColor { rgb: (1, 101, 201), alpha: 1.0 });
        bitmap.fill((99, 1), (8, 0), BackendColor { rgb: (55, 155, 255), alpha: 0.5 });
        let mut row = [[0; 3]; 5];
        bitmap.read_row(0, &mut row);
        assert_eq!(row, [[1, 101, 201], [128, 178, 228], [255; 3], [255; 3], [155, 205, 255]]);
    }
}
