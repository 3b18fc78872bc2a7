"""Runs a sweep on Dask workers that Slurm starts. Usage: python with_dask.py NAME.json

It needs `pip install dask-jobqueue`. Your site may also need `queue`, `account` or `interface`.
"""

import sys
from pathlib import Path

from dask_jobqueue import SLURMCluster
from distributed import Client

import dynamo_sim as ds

scenario = Path(sys.argv[1])
# Workers leave before the walltime, and `adapt` replaces them. `scale` would not.
lifetime = ["--lifetime", "55m", "--lifetime-stagger", "4m"]
with SLURMCluster(cores=8, processes=8, memory="4GB", walltime="01:00:00", worker_extra_args=lifetime) as cluster:
    # With a minimum of 0, Dask cancels each job that waits in the queue for a few seconds, and no worker ever starts.
    cluster.adapt(minimum_jobs=1, maximum_jobs=10)
    with Client(cluster) as client:
        print(ds.sweep(scenario, client=client, out=f"results/{scenario.stem}/sweep"))
