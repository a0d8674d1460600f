name: ci
on: [push, pull_request]
permissions:
  contents: read
jobs:
  # The gate of the README, on kvtest's own store.
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: npm ci
      - run: npx kvtest ci src/docs/examples/gate.yaml --junit kvtest.xml
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: kvtest
          path: |
            kvtest.xml
            runs/
            !runs/gallery
            !runs/**/data

  tests:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: npm ci
      - run: npm run format:check
      - run: npm run lint
      - run: npm test
