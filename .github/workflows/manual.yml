# Publishes docs/ on GitHub Pages. In the repository's settings, the source of Pages must be "GitHub Actions".
name: manual

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency: manual

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/configure-pages@v5
        id: pages
      - name: Build the site and check its links
        env:
          QUORATE_SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
          # The page for "not found" is served at any depth, so it needs the site's path.
          MDBOOK_OUTPUT__HTML__SITE_URL: ${{ steps.pages.outputs.base_path }}/
        run: |
          "$(tests/fixtures/conda mdbook=0.5.2)/mdbook" build docs
          tests/tools/check-site target/manual
      - uses: actions/upload-pages-artifact@v3
        with:
          path: target/manual

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/deploy-pages@v4
        id: deploy
