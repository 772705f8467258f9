name: Build
on: workflow_dispatch
permissions: { contents: read }
jobs:
  build:
    runs-on: host
    environment: staging
    steps:
      - uses: owner/action@main
      - uses: reviewer/action@main
      # Logs mask secrets, so the job prints a hash.
      - run: printf %s "$VALUES" | sha256sum | tee values.txt
        env:
          VALUES: ${{ secrets.OWNER }} ${{ secrets.REPOSITORY }} ${{ secrets.STAGING }} ${{ secrets.RUNTIME }} ${{ vars.COLOR }}
      - run: |
          echo '::warning file=app.py,line=1::A stored annotation'
          echo 'A stored summary' >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/cache@v4
        with: { path: values.txt, key: 'values-${{ github.run_number }}' }
      - uses: actions/upload-artifact@v4
        with: { name: values, path: values.txt }
