# Posts the plan on each pull request, applies that plan after the merge, and checks for drift every hour. Copy it to
# .github/workflows in the repository that holds your spec.
#
# Planning a spec can run commands on the runner and on the members, so allow only trusted people to open pull requests.
# Planning and applying have separate credentials:
#
# - The GitHub environment "plan" has keys that only read the store. "production" has keys that also write, and must be
#   limited to the branch main.
# - Pull requests run on runners with the label quorate-plan, and never on those with quorate-apply. Put the latter into a
#   runner group that only this workflow on main may use.
#
# Each runner needs quorate and gh, and an SSH key of its own and known_hosts for the members.
name: quorate

on:
  pull_request:
    branches: [main]
  push:
    branches: [main]
  schedule:
    - cron: "17 * * * *"

permissions:
  contents: read

env:
  GH_TOKEN: ${{ github.token }}

jobs:
  plan:
    if: github.event.pull_request.head.repo.full_name == github.repository
    runs-on: [self-hosted, quorate-plan]
    environment: plan
    env:
      AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
      AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
      PULL_REQUEST: ${{ github.event.number }}
    permissions:
      contents: read
      pull-requests: write
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      # A refusal is posted too, and then fails the job. The indentation makes it a code block.
      - name: Plan
        run: |
          if ! quorate plan -all -out="$RUNNER_TEMP/pr.plan" 2>"$RUNNER_TEMP/refusal.txt"; then
            sed 's/^/    /' "$RUNNER_TEMP/refusal.txt" | tail -c 60000 | gh pr comment "$PULL_REQUEST" --body-file -
            exit 1
          fi
          quorate show -markdown "$RUNNER_TEMP/pr.plan" >"$RUNNER_TEMP/plan.md"
          gh pr comment "$PULL_REQUEST" --body-file - <"$RUNNER_TEMP/plan.md"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: plan
          path: ${{ runner.temp }}/pr.plan
          overwrite: true

  apply:
    if: github.event_name == 'push'
    runs-on: [self-hosted, quorate-apply]
    environment: production
    env:
      AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
      AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
    permissions:
      actions: read
      contents: read
      pull-requests: read
    steps:
      # The branch as it is now, so that a plan is refused if a later merge has changed the cluster's spec.
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          ref: main
      # An artifact's name proves nothing, so the plan is taken from the run for the reviewed commit.
      - name: Apply
        run: |
          reviewed=$(gh api "repos/{owner}/{repo}/commits/$GITHUB_SHA/pulls" --jq='.[0].head.sha // empty')
          : "${reviewed:?this commit belongs to no pull request}"
          run=$(gh run list --workflow=quorate --commit="$reviewed" --event=pull_request --status=success --json=databaseId --jq='.[0].databaseId')
          gh run download "${run:?the pull request has no plan}" --name=plan --dir="$RUNNER_TEMP"
          quorate apply -check-spec -lock-timeout=30m "$RUNNER_TEMP/pr.plan"

  drift:
    if: github.event_name == 'schedule'
    runs-on: [self-hosted, quorate-apply]
    environment: production
    env:
      AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
      AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      # Exit code 2 means drift, and fails the job.
      - name: Drift
        run: |
          quorate drift -all
