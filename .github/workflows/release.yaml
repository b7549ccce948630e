# A tag such as v0.10.0 pushes the container image, and drafts a release with the executable, the npm packages and the Helm chart.
# Nothing goes to the npm registry, because the name crema-node there does not belong to this project.
name: release

on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  # This job runs the code of development dependencies, so it has no right to publish or sign.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - uses: azure/setup-helm@v4
      - run: npm ci
      - run: npm run check
      - name: Start the image, and write a key to its disk
        run: |
          docker build --file examples/container/Dockerfile --tag crema-node .
          docker run --detach --name node --env CREMA_DATA_DIR=/var/lib/crema crema-node
          docker exec node crema health --wait 60s
          docker exec node crema set greeting hello
      - run: .ci/release "$GITHUB_REF_NAME" "ghcr.io/${GITHUB_REPOSITORY,,}" "$RUNNER_TEMP/release"
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: ${{ runner.temp }}/release
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
      artifact-metadata: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - id: names
        run: printf 'image=ghcr.io/%s\nversion=%s\n' "${GITHUB_REPOSITORY,,}" "${GITHUB_REF_NAME#v}" >>"$GITHUB_OUTPUT"
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - id: image
        uses: docker/build-push-action@v7
        with:
          file: examples/container/Dockerfile
          # The project is tested on this platform only.
          platforms: linux/amd64
          tags: ${{ steps.names.outputs.image }}:${{ steps.names.outputs.version }}
          push: true
          # This scan finds the base image, but not the packages in the executable.
          sbom: true
      - name: Attest the provenance of the image
        uses: actions/attest@v4
        with:
          subject-name: ${{ steps.names.outputs.image }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true
      - name: Attest the packages in the image
        uses: actions/attest@v4
        with:
          subject-name: ${{ steps.names.outputs.image }}
          subject-digest: ${{ steps.image.outputs.digest }}
          sbom-path: crema-${{ steps.names.outputs.version }}-executable.cdx.json
          push-to-registry: true
      - name: Attest the provenance of the files
        uses: actions/attest@v4
        with:
          subject-checksums: SHA256SUMS
      - name: Attest the contents of the npm package
        uses: actions/attest@v4
        with:
          subject-path: crema-node-${{ steps.names.outputs.version }}.tgz
          sbom-path: crema-node-${{ steps.names.outputs.version }}.cdx.json
      - name: Attest the contents of the executable
        uses: actions/attest@v4
        with:
          subject-path: crema-${{ steps.names.outputs.version }}-linux-x64.tar.gz
          sbom-path: crema-${{ steps.names.outputs.version }}-executable.cdx.json
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." crema-* SHA256SUMS
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
