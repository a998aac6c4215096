name: Prepare
description: Gives a job's container what `.ci/run` does not install itself.

runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, and the container runs as root.
    - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    # Tests give cgroups to the engines that they start. In cgroup v2, the parent of those must have no processes.
    - run: |
        mkdir /sys/fs/cgroup/job
        for pid in $(</sys/fs/cgroup/cgroup.procs); do echo "$pid" >/sys/fs/cgroup/job/cgroup.procs || true; done
        echo '+cpu +cpuset +memory +pids' >/sys/fs/cgroup/cgroup.subtree_control
      shell: bash
    # `.ci/run` takes the programs that Debian lacks from conda-forge.
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
