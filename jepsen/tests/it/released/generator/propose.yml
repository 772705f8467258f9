name: Propose
on: workflow_dispatch
permissions: { contents: read, pull-requests: write }
jobs:
  propose:
    runs-on: host
    steps:
      - if: github.run_number == 2
        run: sleep 3600
      - run: >
          curl --fail-with-body --oauth2-bearer "$TOKEN" "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/pulls"
          --json '{"title": "By a job", "head": "change", "base": "main"}'
        env:
          TOKEN: ${{ github.token }}
      - run: exit 1
