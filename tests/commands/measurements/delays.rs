//! Tables of delays between regions.

use super::inputs;

#[test]
fn one_way_delays_are_not_halved() {
    for (table, status) in [
        (inputs().read("one-way-delays.csv").as_str(), 0),
        ("One-way delay (ms),east,west\neast,,40\nwest,40,\n", 0),
        ("# OWD between regions\nms,east,west\neast,,40\nwest,40,\n", 0),
        ("# One way takes half of these round trips\nms,east,west\neast,,40\nwest,40,\n", 1),
        ("1-way ms,east,west\neast,,40\nwest,40,\n", 0),
        ("# ping times; halve for one way\nms,east,west\neast,,40\nwest,40,\n", 1),
        ("from,to,one_way_ms,rtt_ms\neast,west,20,40\n", 1),
    ] {
        let place = inputs();
        place.write("one-way-delays.csv", table);
        place.exits("run one-way-delays.json", status, &[if status == 0 { "80 ms" } else { "40 ms" }]);
    }
}
