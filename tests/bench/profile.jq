# Reads the events of one run, and prints the seconds of its parts. $begin and $ending are those of the whole command.
def seconds: (.at[:19] + "Z" | fromdate) + ("0" + .at[19:-1] | tonumber);
def shown: . * 10 | round / 10;
def list: map(select(.seconds >= 0.2) | "\(.what) \(.seconds | shown)") | join(", ");

map(select(.type == "event"))
| map(select(.event.entry)) as $journal
| ($journal | map(select(.event.entry == "step-done")) | last | seconds) as $steps_end
| ($journal | map(select(.event.entry == "outcome" and .event.effect.effect == "backup"))[0]) as $backup
| [
    {what: "before the steps", seconds: (($journal[0] | seconds) - $begin)},
    ($journal
      | map(.event | select(.entry == "outcome") | {what: ((.effect.operation | .type? // .) // .effect.effect), ms: .took_ms})
      | group_by(.what)[]
      | {what: .[0].what, seconds: (map(.ms) | add / 1000)}),
    {what: "gates", seconds: ($journal | map(.event.waited_ms // 0) | add / 1000)},
    {what: "after the steps", seconds: ($ending - $steps_end)}
  ] as $parts
| "  seconds: \($parts + [{what: "between the effects", seconds: ($ending - $begin - ($parts | map(.seconds) | add))}] | list)",
  (select($backup)
    | (($backup | seconds) - $backup.event.took_ms / 1000) as $start
    | map(select(.event.event == "progress" and .event.step == $backup.event.step))
    | group_by(.event.what)
    | map({what: .[0].event.what, seconds: ((last | seconds) - $start)})
    | "  last reported within the backup: \(sort_by(.seconds) | list)")
