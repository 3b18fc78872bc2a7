//! Compares two observed rates.

/// Returns whether one rate exceeds another by 10 % and by four standard errors. Each is paired with its operation
/// count.
pub fn significantly_exceeds((rate, count): (f64, f64), (other_rate, other_count): (f64, f64)) -> bool {
    let pooled_rate = (rate * count + other_rate * other_count) / (count + other_count);
    let variance = pooled_rate * (1.0 - pooled_rate) * (1.0 / count + 1.0 / other_count);
    rate > 1.1 * other_rate && (rate - other_rate) * (rate - other_rate) > 16.0 * variance
}
