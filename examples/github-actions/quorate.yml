# Posts the plan on each pull request, applies that plan after the merge, and checks for drift every hour. Copy it to
# .github/workflows in the repository that holds your spec.
#
# The runner needs quorate and gh, and an SSH key and known_hosts for the members. A spec can run commands on those
# hosts, so allow only trusted people to open pull requests.
name: quorate

on:
  pull_request:
    branches: [main]
    types: [opened, reopened, synchronize, closed]
  schedule:
    - cron: "17 * * * *"

permissions:
  contents: read

env:
  AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
  AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
  GH_TOKEN: ${{ github.token }}
  PULL_REQUEST: ${{ github.event.number }}
  PLAN_NAME: plan-${{ github.event.pull_request.head.sha }}

jobs:
  plan:
    if: github.event.action != 'closed' && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: self-hosted
    permissions:
      contents: read
      pull-requests: write
    steps:
      - uses: actions/checkout@v4
      # A refusal is posted too, and then fails the job. The indentation makes it a code block.
      - name: Plan
        run: |
          if ! quorate plan -all -out="$RUNNER_TEMP/pr.plan" 2>"$RUNNER_TEMP/refusal.txt"; then
            sed 's/^/    /' "$RUNNER_TEMP/refusal.txt" | tail -c 60000 | gh pr comment "$PULL_REQUEST" --body-file -
            exit 1
          fi
          quorate show -markdown "$RUNNER_TEMP/pr.plan" >"$RUNNER_TEMP/plan.md"
          gh pr comment "$PULL_REQUEST" --body-file - <"$RUNNER_TEMP/plan.md"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ env.PLAN_NAME }}
          path: ${{ runner.temp }}/pr.plan
          overwrite: true

  apply:
    if: github.event.pull_request.merged && github.event.pull_request.head.repo.full_name == github.repository
    runs-on: self-hosted
    permissions:
      actions: read
      contents: read
    steps:
      # The branch as it is now, so that a plan is refused if a later merge has changed the cluster's spec.
      - uses: actions/checkout@v4
        with:
          ref: main
      # An artifact's name proves nothing, so the plan is taken from the run for the reviewed commit.
      - name: Apply
        env:
          REVIEWED: ${{ github.event.pull_request.head.sha }}
        run: |
          run=$(gh run list --workflow=quorate --commit="$REVIEWED" --status=success --json=databaseId --jq='.[0].databaseId')
          gh run download "${run:?the pull request has no plan}" --name="$PLAN_NAME" --dir="$RUNNER_TEMP"
          quorate apply -check-spec -lock-timeout=30m "$RUNNER_TEMP/pr.plan"

  drift:
    if: github.event_name == 'schedule'
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      # Exit code 2 means drift, and fails the job.
      - name: Drift
        run: |
          quorate drift -all
