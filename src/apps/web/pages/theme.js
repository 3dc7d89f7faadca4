// Runs before the first paint, so that a chosen theme does not flash. Without a choice the system's holds.
try {
  const theme = localStorage.getItem("theme");
  if (theme) document.documentElement.dataset.theme = theme;
} catch {
  // The browser keeps nothing for this site.
}
