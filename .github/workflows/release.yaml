# Tests everything for a tag such as v0.7.0, and keeps the files of the release with the run. It publishes nothing.
name: Release

on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # As in ci.yaml. The addons of the package need the C library of this system, or a later one.
    container:
      image: node:26-bookworm
      options: --init --privileged --volume /dev:/dev
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: |
          expected=v$(node -p 'require("./package.json").version')
          if [ "$GITHUB_REF_NAME" != "$expected" ]; then
            echo "The tag is $GITHUB_REF_NAME, but the version in package.json needs the tag $expected." >&2
            exit 1
          fi
      - uses: ./.github/actions/prepare
      # `.ci/run` removes the Helm that it installs, and the release needs one, too.
      - name: Install Helm
        run: |
          micromamba create --yes --quiet --prefix /opt/helm --channel conda-forge kubernetes-helm
          echo /opt/helm/bin >>"$GITHUB_PATH"
      - run: .ci/run all
      - run: npm run release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: release/
          if-no-files-found: error
