# Posts the plan on each pull request, and checks for drift every hour. Copy it to .github/workflows in the repository
# that holds your spec.
#
# The runner needs quorate and gh, and an SSH key and known_hosts for the members. A spec can run commands on those
# hosts, so allow only trusted people to open pull requests.
name: quorate

on:
  pull_request:
  schedule:
    - cron: "17 * * * *"

permissions:
  contents: read

env:
  AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
  AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}

jobs:
  plan:
    if: github.event_name == 'pull_request' && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: self-hosted
    permissions:
      contents: read
      pull-requests: write
    steps:
      - uses: actions/checkout@v4
      - name: Plan
        env:
          GH_TOKEN: ${{ github.token }}
          PULL_REQUEST: ${{ github.event.number }}
        # A refusal is posted too, and then fails the job. The indentation makes it a code block, and a comment may have
        # 65,536 characters.
        run: |
          status=0
          quorate plan -no-color >"$RUNNER_TEMP/plan.txt" 2>&1 || status=$?
          cat "$RUNNER_TEMP/plan.txt"
          sed 's/^/    /' "$RUNNER_TEMP/plan.txt" | tail -c 60000 | gh pr comment "$PULL_REQUEST" --body-file -
          exit "$status"

  drift:
    if: github.event_name == 'schedule'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      # Exit code 2 means drift, and fails the job.
      - run: quorate drift -no-color
