# For a tag vVERSION, publishes the packages, the chart and the images of Braid and etcd for x86-64 and arm64. docs/internals/releasing.md lists the settings it needs.
# This workflow passes actionlint, but has not yet run on a hosted service.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

env:
  REGISTRY: ${{ vars.IMAGE_REGISTRY }}
  IMAGE: ${{ vars.IMAGE_REGISTRY }}/${{ vars.IMAGE_NAME }}
  ETCD_MINOR: '3.6'  # of packaging/etcd.Dockerfile

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      version: ${{ steps.version.outputs.version }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Check the tag and the settings
        id: version
        run: |
          version=$(./dev version)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but CMakeLists.txt has the version $version."
            exit 1
          fi
          for file in compat-tests/braid_compat/__init__.py packaging/kubernetes/chart/Chart.yaml; do
            if ! grep --quiet --line-regexp --fixed-strings -e "__version__ = \"$version\"" -e "version: $version" "$file"; then
              echo "::error::$file does not have the version $version."
              exit 1
            fi
          done
          if [ -z "$REGISTRY" ] || [ "$IMAGE" = "$REGISTRY/" ]; then
            echo "::error::Set the repository variables IMAGE_REGISTRY and IMAGE_NAME."
            exit 1
          fi
          echo "version=$version" >>"$GITHUB_OUTPUT"

  test:
    needs: check
    uses: ./.github/workflows/test.yml

  packages:
    needs: check
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container: debian:bookworm  # on a later release, the tarball would need a later glibc than 2.34
    steps:
      - name: Install git, from which the program gets its commit
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates curl bzip2
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0  # the program names the last commit that changed its sources
          persist-credentials: false
      - name: Install micromamba, which fetches the toolchain
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: ./dev package
      - name: Check the wheel's platform tag, and start its broker
        run: |
          ~/.cache/braid/toolchain/bin/python3 -m venv build/check
          build/check/bin/pip install auditwheel==6.8.2 build/packages/*.whl
          tag=$(build/check/bin/auditwheel show --json build/packages/*.whl | build/check/bin/python -c 'import json, sys; print(json.load(sys.stdin)["overall_tag"])')
          ls build/packages/*-"$tag".whl
          build/check/bin/python -c 'import braid_kafka; print(braid_kafka.Broker("orders").start())'
      - uses: actions/upload-artifact@v6
        with:
          name: packages-${{ matrix.runner }}
          path: |
            build/packages/braid[-_]*
            !build/packages/braid-kafka-*
          if-no-files-found: error

  # npm has one file for each version, so its package is made again, with both programs.
  portable-packages:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          pattern: packages-ubuntu-*
          merge-multiple: true
          path: build/native
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - name: Pack the wheel for platforms without a broker
        run: |
          mkdir build/portable
          python3 -B packaging/wrap_tarball.py fallback-wheel build/portable build/native/braid-*-x86_64.tar.gz
      - name: Pack the npm package, the suite and the chart
        run: |
          python3 -B packaging/wrap_tarball.py npm build/portable build/native/braid-*.tar.gz
          python3 -m pip wheel --no-deps --wheel-dir build/portable ./compat-tests
          sed -i -e "s|^  registry: registry.example|  registry: $REGISTRY|" -e "s|^\( *\)name: braid\(-etcd\)\?$|\1name: ${IMAGE#"$REGISTRY"/}\2|" \
            packaging/kubernetes/chart/values.yaml
          helm package --destination build/portable packaging/kubernetes/chart
          cd build/portable
          for file in *.whl braid-[0-9]*.tgz; do sha256sum "$file" >"$file.sha256"; done
      - uses: actions/upload-artifact@v6
        with:
          name: packages-portable
          path: build/portable
          if-no-files-found: error

  images:
    needs: [check, test, portable-packages]
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, architecture: amd64}
          - {runner: ubuntu-24.04-arm, architecture: arm64}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    env:
      TAGGED: ${{ vars.IMAGE_REGISTRY }}/${{ vars.IMAGE_NAME }}:${{ needs.check.outputs.version }}-${{ matrix.architecture }}
      ETCD_TAGGED: ${{ vars.IMAGE_REGISTRY }}/${{ vars.IMAGE_NAME }}-etcd:${{ needs.check.outputs.version }}-${{ matrix.architecture }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Build the image, whose Dockerfile calls ./dev package
        run: |
          revision=$(cmake -P broker/runtime/revision.cmake)
          docker build --build-arg "BRAID_REVISION=$revision" --tag "$TAGGED" .
          docker run --rm --entrypoint braid "$TAGGED" --version | grep --fixed-strings "(commit $revision"
      - name: Build the image of etcd
        run: |
          docker build --tag "$ETCD_TAGGED" --file packaging/etcd.Dockerfile packaging
          docker run --rm "$ETCD_TAGGED" etcd --version | grep --fixed-strings "etcd Version: $ETCD_MINOR."
      - name: Push them
        env:
          REGISTRY_USER: ${{ vars.IMAGE_REGISTRY_USER || github.actor }}
          REGISTRY_TOKEN: ${{ secrets.IMAGE_REGISTRY_TOKEN || github.token }}
        run: |
          docker login --username "$REGISTRY_USER" --password-stdin "$REGISTRY" <<<"$REGISTRY_TOKEN"
          docker push "$TAGGED"
          docker push "$ETCD_TAGGED"

  publish:
    needs: [check, images]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    env:
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: packages-*
          merge-multiple: true
      - name: Check and combine the checksums
        run: |
          cat ./*.sha256 >SHA256SUMS
          sha256sum --check --strict SHA256SUMS
      - name: Combine the images under one tag
        env:
          REGISTRY_USER: ${{ vars.IMAGE_REGISTRY_USER || github.actor }}
          REGISTRY_TOKEN: ${{ secrets.IMAGE_REGISTRY_TOKEN || github.token }}
        run: |
          docker login --username "$REGISTRY_USER" --password-stdin "$REGISTRY" <<<"$REGISTRY_TOKEN"
          docker buildx imagetools create --tag "$IMAGE:$VERSION" "$IMAGE:$VERSION-amd64" "$IMAGE:$VERSION-arm64"
          docker buildx imagetools create --tag "$IMAGE-etcd:$VERSION" --tag "$IMAGE-etcd:$ETCD_MINOR" "$IMAGE-etcd:$VERSION-amd64" "$IMAGE-etcd:$VERSION-arm64"
          echo "The container images are:" >notes.md
          for image in "$IMAGE:$VERSION" "$IMAGE-etcd:$VERSION"; do
            digest=$(docker buildx imagetools inspect "$image" --format '{{json .Manifest}}' | jq --exit-status --raw-output .digest)
            echo "- \`$image@$digest\`" >>notes.md
          done
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --title "Braid $VERSION" --notes-file notes.md ./*.tar.gz ./*.deb ./*.whl ./*.tgz SHA256SUMS

  # A registry never takes a version twice, so each has a job of its own, which can be repeated alone.
  registries:
    needs: [check, publish]
    strategy:
      fail-fast: false
      matrix:
        registry: [pypi, chart]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      packages: write
    env:
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: packages-*
          merge-multiple: true
      - name: Publish the wheels
        if: matrix.registry == 'pypi'
        env:
          TWINE_USERNAME: __token__
          TWINE_PASSWORD: ${{ secrets.PYPI_TOKEN }}
        run: |
          if [ -z "$TWINE_PASSWORD" ]; then echo "::notice::The wheels are not published, because PYPI_TOKEN is not set."; exit 0; fi
          pipx run twine upload --non-interactive --skip-existing ./*.whl
      - name: Publish the chart
        if: matrix.registry == 'chart'
        env:
          CHART_PATH: ${{ vars.CHART_PATH }}
          REGISTRY_USER: ${{ vars.IMAGE_REGISTRY_USER || github.actor }}
          REGISTRY_TOKEN: ${{ secrets.IMAGE_REGISTRY_TOKEN || github.token }}
        run: |
          if [ -z "$CHART_PATH" ]; then echo "::notice::The chart is not published, because CHART_PATH is not set."; exit 0; fi
          helm registry login --username "$REGISTRY_USER" --password-stdin "$REGISTRY" <<<"$REGISTRY_TOKEN"
          helm push "braid-$VERSION.tgz" "oci://$REGISTRY/$CHART_PATH"

  # npm trusts this workflow by its file name, and needs no token. Only this job may prove the workflow's identity.
  npm:
    needs: [check, publish]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      id-token: write
    env:
      VERSION: ${{ needs.check.outputs.version }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: packages-portable
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Publish the npm package
        env:
          NPM_PUBLISH: ${{ vars.NPM_PUBLISH }}
        run: |
          if [ -z "$NPM_PUBLISH" ]; then echo "::notice::The npm package is not published, because NPM_PUBLISH is not set."; exit 0; fi
          npm publish "./braid-kafka-$VERSION.tgz"
