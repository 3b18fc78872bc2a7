#!/usr/bin/env bash
# Writes SHA256SUMS for the programs and wheels in target/packed.
set -euo pipefail
cd "$(dirname "$0")/../target/packed"
sha256sum -- dynamo[-_]sim-* >SHA256SUMS
sha256sum --check SHA256SUMS
