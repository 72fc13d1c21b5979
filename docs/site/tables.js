// Labels the cells of wide tables, whose rows manual.css shows as lists on a phone.
for (const table of document.querySelectorAll("main table")) {
  const labels = [...table.querySelectorAll("th")].map((heading) => heading.textContent);
  if (labels.length < 3) continue;
  table.classList.add("wide");
  for (const cell of table.querySelectorAll("td")) {
    if (labels[cell.cellIndex]) cell.dataset.label = labels[cell.cellIndex];
  }
}
