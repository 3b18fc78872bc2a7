//! Positions labels near their targets without overlaps.

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Rect {
    pub x: f64,
    pub y: f64,
    pub width: f64,
    pub height: f64,
}

impl Rect {
    pub(crate) fn centered_at((x, y): (f64, f64), width: f64, height: f64) -> Rect {
        Rect { x: x - width / 2.0, y: y - height / 2.0, width, height }
    }

    /// Returns whether the two rectangles overlap.
    pub(crate) fn overlaps(&self, other: &Rect) -> bool {
        self.x < other.x + other.width
            && other.x < self.x + self.width
            && self.y < other.y + other.height
            && other.y < self.y + self.height
    }

    /// Returns whether `other` lies within this rectangle.
    pub(crate) fn contains(&self, other: &Rect) -> bool {
        other.x >= self.x
            && other.y >= self.y
            && other.x + other.width <= self.x + self.width
            && other.y + other.height <= self.y + self.height
    }

    /// Returns the point of this rectangle that is nearest to the given point.
    pub(crate) fn nearest_point(&self, (x, y): (f64, f64)) -> (f64, f64) {
        (x.clamp(self.x, self.x + self.width), y.clamp(self.y, self.y + self.height))
    }

    /// Returns the distance from this rectangle to a point.
    pub(crate) fn distance(&self, (x, y): (f64, f64)) -> f64 {
        let near = self.nearest_point((x, y));
        ((near.0 - x) * (near.0 - x) + (near.1 - y) * (near.1 - y)).sqrt()
    }

    /// Returns whether a line segment passes through this rectangle.
    pub(crate) fn intersects_segment(&self, (from, to): Segment) -> bool {
        // Clips the segment's parameter range, from 0 to 1, against all four sides (Liang and Barsky 1984).
        let (dx, dy) = (to.0 - from.0, to.1 - from.1);
        let mut enter = 0.0_f64;
        let mut leave = 1.0_f64;
        for (step, distance) in [
            (-dx, from.0 - self.x),
            (dx, self.x + self.width - from.0),
            (-dy, from.1 - self.y),
            (dy, self.y + self.height - from.1),
        ] {
            if step == 0.0 {
                if distance < 0.0 {
                    return false;
                }
            } else if step < 0.0 {
                enter = enter.max(distance / step);
            } else {
                leave = leave.min(distance / step);
            }
        }
        enter < leave
    }
}

/// A straight line between two points.
pub(crate) type Segment = ((f64, f64), (f64, f64));

/// A label to be placed.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct LabelRequest {
    pub anchor: (f64, f64),
    pub size: (f64, f64),
    /// The side of the target that is tried first.
    pub side: LabelSide,
}

/// The preferred position of a label relative to its target.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LabelSide {
    /// Anywhere around a point.
    Around,
    /// To the right of the end of a line, higher or lower if need be.
    Right,
}

/// The number of rings of candidate positions that are tried around a point.
const RINGS: u32 = 14;

/// Finds a box for each label, in order. Boxes lie inside `bounds`, do not overlap, are as near as possible to their
/// targets, and cover as few markers and lines as possible. A label without room gets `None`.
pub(crate) fn place_labels(
    labels: &[LabelRequest],
    marks: &[Rect],
    lines: &[Segment],
    bounds: Rect,
) -> Vec<Option<Rect>> {
    let mut obstacles = Obstacles { marks, lines, bounds, occupied: Vec::new() };
    let mut rects = Vec::new();
    for label in labels {
        let mut place = obstacles.lowest_cost_position(label);
        // If other lines cross the right side of a line's end, the label goes to the other side if that is free.
        if label.side == LabelSide::Right && place.is_some_and(|rect| obstacles.lines_through(&rect) > 0) {
            place =
                (0..4).flat_map(|ring| candidates_around(label, ring)).find(|rect| obstacles.is_free(rect)).or(place);
        }
        if let Some(rect) = place {
            obstacles.occupied.push(rect);
        }
        rects.push(place);
    }
    rects
}

/// The shapes and bounds that constrain label placement.
struct Obstacles<'a> {
    marks: &'a [Rect],
    lines: &'a [Segment],
    bounds: Rect,
    /// The boxes of the labels placed so far.
    occupied: Vec<Rect>,
}

impl Obstacles<'_> {
    fn lowest_cost_position(&self, label: &LabelRequest) -> Option<Rect> {
        let mut best: Option<(f64, Rect)> = None;
        for ring in 0..RINGS {
            let candidates = match label.side {
                LabelSide::Around => candidates_around(label, ring).to_vec(),
                LabelSide::Right => candidates_right(label, ring),
            };
            for (order, rect) in candidates.into_iter().enumerate().filter(|(_, rect)| self.allows(rect)) {
                let cost = f64::from(ring) * 10.0 + order as f64 * 1.5 + self.overlap_cost(label, &rect);
                if best.is_none_or(|(best_cost, _)| cost < best_cost) {
                    best = Some((cost, rect));
                }
            }
            // Every position on a further ring would cost more than the best one so far.
            if best.is_some_and(|(best_cost, _)| best_cost <= f64::from(ring + 1) * 10.0) {
                break;
            }
        }
        best.map(|(_, rect)| rect)
    }

    fn overlap_cost(&self, label: &LabelRequest, rect: &Rect) -> f64 {
        let mut cost = 40 * self.marks_under(rect) + 30 * self.lines_through(rect).min(4);
        if label.side == LabelSide::Around {
            let leader = (label.anchor, rect.nearest_point(label.anchor));
            let other_marks =
                self.marks.iter().filter(|mark| !mark.overlaps(&Rect::centered_at(label.anchor, 1.0, 1.0)));
            cost +=
                30 * self.occupied.iter().chain(other_marks).filter(|other| other.intersects_segment(leader)).count();
        }
        cost as f64
    }

    fn allows(&self, rect: &Rect) -> bool {
        self.bounds.contains(rect) && !self.occupied.iter().any(|other| other.overlaps(rect))
    }

    fn is_free(&self, rect: &Rect) -> bool {
        self.allows(rect) && self.marks_under(rect) == 0 && self.lines_through(rect) == 0
    }

    fn marks_under(&self, rect: &Rect) -> usize {
        self.marks.iter().filter(|mark| mark.overlaps(rect)).count()
    }

    fn lines_through(&self, rect: &Rect) -> usize {
        self.lines.iter().filter(|line| rect.intersects_segment(**line)).count()
    }
}

/// Returns the centres of labels in a row or a column, given each label's preferred centre and its length. The labels
/// keep their order, and overlapping ones move apart around their common centre, between `from` and `to`.
pub(crate) fn spread_labels(preferred: &[(f64, f64)], from: f64, to: f64) -> Vec<f64> {
    /// Labels that touch each other.
    struct Run {
        labels: Vec<usize>,
        length: f64,
        /// The sum of the start positions that the run's labels would each prefer for the run.
        preferred_starts: f64,
    }
    let begin = |run: &Run| (run.preferred_starts / run.labels.len() as f64).min(to - run.length).max(from);
    let mut order: Vec<usize> = (0..preferred.len()).collect();
    order.sort_by(|a, b| preferred[*a].0.total_cmp(&preferred[*b].0));
    let mut runs: Vec<Run> = Vec::new();
    for label in order {
        let (center, length) = preferred[label];
        let mut run = Run { labels: vec![label], length, preferred_starts: center - length / 2.0 };
        while let Some(last) = runs.pop_if(|last| begin(last) + last.length > begin(&run)) {
            let preferred_starts = last.preferred_starts + run.preferred_starts - last.length * run.labels.len() as f64;
            run =
                Run { labels: [last.labels, run.labels].concat(), length: last.length + run.length, preferred_starts };
        }
        runs.push(run);
    }
    let mut centers = vec![0.0; preferred.len()];
    for run in &runs {
        let mut cursor = begin(run);
        for &label in &run.labels {
            centers[label] = cursor + preferred[label].1 / 2.0;
            cursor += preferred[label].1;
        }
    }
    centers
}

/// Returns candidate boxes to the right of a point, shifted up and down. Outer rings add the boxes around the point.
fn candidates_right(label: &LabelRequest, ring: u32) -> Vec<Rect> {
    let (width, height) = label.size;
    let (x, y) = (label.anchor.0 + 9.0, label.anchor.1 - height / 2.0);
    let shift = f64::from(ring) * height * 0.5;
    let mut rects: Vec<Rect> = [y - shift, y + shift].into_iter().map(|y| Rect { x, y, width, height }).collect();
    // For a line that ends early, a nearby label is better than one far to the right.
    if ring > 8 {
        rects.extend(candidates_around(label, ring - 9));
    }
    rects
}

/// Returns eight candidate boxes around a point, in order of preference.
fn candidates_around(label: &LabelRequest, ring: u32) -> [Rect; 8] {
    let (width, height) = label.size;
    let gap = 7.0 + f64::from(ring) * height * 0.55;
    let (x, y) = label.anchor;
    let place = |x: f64, y: f64| Rect { x, y, width, height };
    let right = x + gap;
    let left = x - gap - width;
    let level = y - height / 2.0;
    let over = y - gap - height;
    let under = y + gap;
    [
        place(right, level),
        place(left, level),
        place(x - width / 2.0, over),
        place(x - width / 2.0, under),
        place(x + 7.0, over + 4.0),
        place(x + 7.0, under - 4.0),
        place(x - 7.0 - width, over + 4.0),
        place(x - 7.0 - width, under - 4.0),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUNDS: Rect = Rect { x: 0.0, y: 0.0, width: 400.0, height: 300.0 };

    #[test]
    fn single_label_is_placed_to_the_right() {
        let label = LabelRequest { anchor: (100.0, 100.0), size: (40.0, 12.0), side: LabelSide::Around };
        let rects = place_labels(&[label], &[], &[], BOUNDS);
        assert_eq!(rects, [Some(Rect { x: 107.0, y: 94.0, width: 40.0, height: 12.0 })]);
    }

    #[test]
    fn labels_with_same_anchor_do_not_overlap() {
        let labels: Vec<LabelRequest> = (0..12)
            .map(|_| LabelRequest { anchor: (200.0, 150.0), size: (40.0, 12.0), side: LabelSide::Around })
            .collect();
        let rects: Vec<Rect> = place_labels(&labels, &[], &[], BOUNDS).into_iter().flatten().collect();
        assert_eq!(rects.len(), 12, "every label should be placed");
        for (index, place) in rects.iter().enumerate() {
            assert!(BOUNDS.contains(place));
            assert!(rects[..index].iter().all(|other| !other.overlaps(place)), "{rects:?}");
        }
    }

    #[test]
    fn label_avoids_lines_and_markers() {
        let label = LabelRequest { anchor: (100.0, 100.0), size: (40.0, 12.0), side: LabelSide::Around };
        let line = ((100.0, 100.0), (300.0, 100.0));
        let place = place_labels(&[label], &[], &[line], BOUNDS)[0].expect("label should fit");
        assert!(!place.intersects_segment(line), "{place:?}");
        let mark = Rect::centered_at((120.0, 100.0), 10.0, 10.0);
        let place = place_labels(&[label], &[mark], &[], BOUNDS)[0].expect("label should fit");
        assert!(!place.overlaps(&mark), "{place:?}");
    }

    #[test]
    fn coincident_end_labels_stack_vertically() {
        let labels = [LabelRequest { anchor: (300.0, 100.0), size: (40.0, 12.0), side: LabelSide::Right }; 4];
        let rects: Vec<Rect> = place_labels(&labels, &[], &[], BOUNDS).into_iter().flatten().collect();
        let mut heights: Vec<f64> = rects.iter().map(|rect| rect.y).collect();
        heights.sort_by(f64::total_cmp);
        assert_eq!(heights, [70.0, 82.0, 94.0, 106.0], "labels should alternate above and below");
        assert!(rects.iter().all(|rect| rect.x == 309.0), "{rects:?}");
    }

    #[test]
    fn end_label_avoids_neighbouring_line() {
        let label = LabelRequest { anchor: (100.0, 100.0), size: (40.0, 12.0), side: LabelSide::Right };
        let next = ((120.0, 0.0), (120.0, 300.0));
        let place = place_labels(&[label], &[], &[next], BOUNDS)[0].expect("label should fit");
        assert_eq!((place.x, place.y), (53.0, 94.0), "to the left");
    }

    #[test]
    fn spread_labels_moves_labels_minimally() {
        let preferred = [(51.0, 10.0), (49.0, 10.0), (20.0, 10.0), (99.0, 10.0)];
        assert_eq!(spread_labels(&preferred, 0.0, 100.0), [55.0, 45.0, 20.0, 95.0]);
    }

    #[test]
    fn oversized_label_is_omitted() {
        let label = LabelRequest { anchor: (100.0, 100.0), size: (500.0, 12.0), side: LabelSide::Around };
        assert_eq!(place_labels(&[label], &[], &[], BOUNDS), [None]);
    }

    #[test]
    fn intersects_segment_detects_crossings() {
        let rect = Rect { x: 10.0, y: 10.0, width: 10.0, height: 10.0 };
        assert!(rect.intersects_segment(((0.0, 15.0), (30.0, 15.0))));
        assert!(rect.intersects_segment(((12.0, 12.0), (13.0, 13.0))));
        assert!(!rect.intersects_segment(((0.0, 0.0), (30.0, 5.0))));
        assert!(!rect.intersects_segment(((0.0, 30.0), (5.0, 0.0))));
    }
}
