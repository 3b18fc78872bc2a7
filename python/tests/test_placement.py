"""Copies for each region go where Cassandra's own driver expects them."""

import json
import random

import pytest

import dynamo_sim as ds

metadata = pytest.importorskip("cassandra.metadata")
pool = pytest.importorskip("cassandra.pool")
policies = pytest.importorskip("cassandra.policies")

KEYS = [f"user{number}" for number in range(1000)]


def replicas_by_the_driver(nodes, tokens, copies):
    hosts = {}
    for number, node in enumerate(nodes):
        hosts[node["name"]] = pool.Host(f"10.0.0.{number + 1}", policies.SimpleConvictionPolicy)
        hosts[node["name"]].set_location_info(node["region"], node["rack"])
    cluster = metadata.Metadata()
    options = {region: str(count) for region, count in copies.items()}
    cluster.keyspaces["app"] = metadata.KeyspaceMetadata("app", True, "NetworkTopologyStrategy", options)
    cluster.rebuild_token_map("Murmur3Partitioner", {hosts[name]: list(map(str, own)) for name, own in tokens.items()})
    names = {host: name for name, host in hosts.items()}
    return {key: {names[host] for host in cluster.get_replicas("app", key.encode())} for key in KEYS}


@pytest.mark.parametrize(
    ("racks", "copies"),
    [
        ({"east": "aabbcc"}, {"east": 3}),
        ({"east": "aaaaab"}, {"east": 3}),
        ({"east": "aaaaa"}, {"east": 2}),
        ({"east": "aaabbcd"}, {"east": 1}),
        ({"east": "aabbcc", "west": "xxyyzz"}, {"east": 3, "west": 3}),
        ({"east": "abcd", "west": "xxx"}, {"east": 3, "west": 3}),
        ({"east": "aaaabb", "west": "xyyyz"}, {"east": 3, "west": 2}),
        ({"east": "aab", "west": "xy"}, {"east": 1, "west": 3}),
    ],
)
def test_the_replicas_of_a_key_are_those_of_the_driver(racks, copies, tmp_path):
    nodes = [
        {"name": f"{region}{number}", "region": region, "rack": rack}
        for region, letters in racks.items()
        for number, rack in enumerate(letters)
    ]
    draws = random.Random(1)
    tokens = {node["name"]: [draws.randrange(-(2**63), 2**63) for _ in range(16)] for node in nodes}
    replicas = replicas_by_the_driver(nodes, tokens, copies)
    assert {len(own) for own in replicas.values()} == {sum(min(copies[name], len(racks[name])) for name in racks)}

    def inspect(key):
        holders = {name: ["v"] if name in replicas[key] else [] for name in tokens}
        return {"at": "0s", "inspect": {"key": key}, "expect": {"holders": holders}}

    def passes(n):
        scenario = {
            "version": 1,
            "store": "cassandra-4.1",
            "cluster": {"nodes": nodes, "ring": {"tokens": tokens}, "replication": {"n": n}},
            "network": {"between_regions": "40ms"},
            "keys": {key: {"value": "v"} for key in KEYS},
            "script": [inspect(key) for key in KEYS],
        }
        (tmp_path / "ring.json").write_text(json.dumps(scenario))
        return ds.run(tmp_path / "ring.json").ok

    assert passes({"per_region": copies})
    assert not passes({"per_region": {**copies, "east": copies["east"] % 3 + 1}})
