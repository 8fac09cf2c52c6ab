name: Release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"] # a release candidate would reach every device that upgrades by itself
permissions:
  contents: read
jobs:
  tests:
    uses: ./.github/workflows/full.yml
  release:
    needs: tests
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      SIGNING_KEY: edgeraft releases
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # as in tests.yml
          check-latest: true
      - run: sudo apt-get update && sudo apt-get install -y python3-pip python3-setuptools python3-wheel gnupg apt-utils skopeo
      - name: Import the signing key
        env:
          SECRET_KEY: ${{ secrets.SECRET_KEY }}
        run: printenv SECRET_KEY | gpg --batch --import
      - run: scripts/release.sh "${GITHUB_REF_NAME#v}"
      - name: Push the container image
        working-directory: dist
        run: |
          version=${GITHUB_REF_NAME#v}
          echo "$GH_TOKEN" | skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io
          for tag in "$version" latest; do
            skopeo copy --all "oci-archive:edgeraft_${version}_image.tar" "docker://ghcr.io/$GITHUB_REPOSITORY:$tag"
          done
      - name: Publish the files
        working-directory: dist
        run: |
          cut -c 67- SHA256SUMS | xargs gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file release-notes.md \
            SHA256SUMS SHA256SUMS.asc Packages InRelease edgeraft.asc
