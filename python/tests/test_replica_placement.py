import pytest

import dynamo_sim as ds

GROUPS = """
class Groups:
  def place(self, cx, request):
    nodes = [member.node for member in request.members]
    groups = [nodes[first:first + request.n] for first in range(0, len(nodes) - request.n + 1, request.n)]
    return [groups[partition % len(groups)] for partition in range(request.partitions)]
"""
SCENARIO = {
    "version": 2,
    "duration": "1s",
    "cluster": {"nodes": 6, "spares": 1, "placement": {"replicas": "policy:Groups"}},
    "clients": [{"rate": "50/s"}],
}


def test_nines_counts_the_sets_of_a_policy():
    failures = {"burst": {"afr": 1, "share": 0.01, "replaced_after": "1h"}}
    nines = ds.nines(SCENARIO, overrides={"failures": failures}, policies=GROUPS)
    assert nines.summary["settings"][0]["loss.chance"]["value"] == pytest.approx(2 * 0.01**3, rel=0.01)


def test_jobs_and_dask_give_the_same_runs(threaded_client):
    join = {"script": [{"at": "100ms", "join": "spare"}]}
    alone = ds.sweep(SCENARIO, overrides=join, seeds=2, policies=GROUPS, jobs=1)
    spread = ds.sweep(SCENARIO, overrides=join, seeds=2, policies=GROUPS, client=threaded_client)
    assert list(alone.runs["digest"]) == list(spread.runs["digest"])


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("return 1 / 0", "ZeroDivisionError"),
        ("return [request.members] * request.partitions", "`node` numbers"),
        ("return [__import__('random').sample(range(6), 3) for _ in range(request.partitions)]", "different results"),
    ],
)
def test_a_wrong_policy_is_named(body, message):
    with pytest.raises((ds.PolicyError, ds.ScenarioError), match=f"Groups.*{message}"):
        ds.run(SCENARIO, policies=f"class Groups:\n  def place(self, cx, request):\n    {body}\n")
