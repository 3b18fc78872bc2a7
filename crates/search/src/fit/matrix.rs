//! Linear algebra for least squares. The order of operations is fixed, so that rounding is identical on every machine.

use dynamo_sim_core::kernel::sqrt;

/// A matrix stored as a list of rows.
pub(super) type Matrix = Vec<Vec<f64>>;

pub(super) fn dot(left: &[f64], right: &[f64]) -> f64 {
    left.iter().zip(right).map(|(left, right)| left * right).sum()
}

/// The normal equations of a matrix `A`, stored as the Cholesky factor of `AᵀA + damping I`.
pub(super) struct NormalEquations(Matrix);

impl NormalEquations {
    /// Factorizes the equations. The columns of `rows` must be linearly independent, or `damping` must be positive.
    pub(super) fn new(rows: &Matrix, damping: f64) -> NormalEquations {
        let size = rows.first().map_or(0, Vec::len);
        let mut factor: Matrix = Vec::new();
        for i in 0..size {
            let mut row = Vec::new();
            for j in 0..=i {
                let entry: f64 = rows.iter().map(|row| row[i] * row[j]).sum();
                row.push(match factor.get(j) {
                    Some(above) => (entry - dot(&row, above)) / above[j],
                    None => sqrt(entry + damping - dot(&row, &row)),
                });
            }
            factor.push(row);
        }
        NormalEquations(factor)
    }

    pub(super) fn solve(&self, rhs: &[f64]) -> Vec<f64> {
        let mut x: Vec<f64> = Vec::new();
        for (i, row) in self.0.iter().enumerate() {
            x.push((rhs[i] - dot(&x, row)) / row[i]);
        }
        for i in (0..x.len()).rev() {
            x[i] = (x[i] - (i + 1..x.len()).map(|j| self.0[j][i] * x[j]).sum::<f64>()) / self.0[i][i];
        }
        x
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fits_line_through_three_points() {
        // y = a + b x through (0, 1), (1, 2), (2, 4).
        let normal = NormalEquations::new(&vec![vec![1.0, 0.0], vec![1.0, 1.0], vec![1.0, 2.0]], 0.0);
        let solution = normal.solve(&[7.0, 10.0]);
        assert!((solution[0] - 5.0 / 6.0).abs() < 1e-12 && (solution[1] - 1.5).abs() < 1e-12, "{solution:?}");
    }
}
