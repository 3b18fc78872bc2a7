import pytest

import dynamo_sim as ds


def test_a_slower_network_is_worse_as_on_the_command_line(shop, printed_by):
    old, new = (
        ds.sweep(shop, seeds=5, overrides={"network": {"client": delay, "within_region": "0s"}})
        for delay in ("10ms", "12ms")
    )
    changes = ds.compare(old, new.directory)
    row = next(row for row in changes.rows if row["measure"] == "get P50")
    assert (row["old"], row["new"], row["verdict"], changes.ok) == (20, 24, "worse", False)
    assert changes.markdown == printed_by("compare", old.directory, new.directory, "--format", "markdown")
    assert ds.compare(old, new, tolerance="25%").ok
    run = ds.run(shop, overrides={"sweep": None})
    assert "Identical" in repr(ds.compare(run, run))
    with pytest.raises(ds.ScenarioError, match="no settings in common"):
        ds.compare(run, new)
