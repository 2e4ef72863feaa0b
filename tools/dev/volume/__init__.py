"""ext4 on a block device with the limits of a cloud volume. docs/internals/benchmark_volume.md describes it.

    limits          the limits, and their command-line options
    mount           the context manager, and the check of its requirements
    __main__        the process that owns the mounts, which is also ./dev volume
    volume_server   the FUSE file behind the loop device
"""
