// moldau log check: what is damaged in the files of a data directory. moldau log repair: takes it
// out. Both keep a node off the directory meanwhile.
#include "cmd/moldau/log/log_check.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <map>
#include <memory>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/progress_line.h"
#include "cmd/moldau/common/run_on_loop.h"
#include "cmd/moldau/common/text_escape.h"
#include "config/audit_topic.h"
#include "storage/log_check.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

struct LogCheckOptions {
  std::vector<std::string> paths;
  bool repair = false;
  bool dry_run = false;
  bool json = false;

  [[nodiscard]] bool changes() const { return repair && !dry_run; }
};

class CheckProgress final : public storage::CheckListener {
 public:
  explicit CheckProgress(rt::Loop& loop) : line_(loop, true) {}
  void passed(std::uint64_t bytes, std::uint64_t records) override {
    so_far_.bytes += bytes;
    so_far_.records += records;
    if (line_.due()) line_.show(so_far_, " checked");
  }
  void clear() { line_.clear(); }

 private:
  ProgressLine line_;
  Transferred so_far_;
};

struct LogTotals {
  std::size_t logs = 0;
  std::uint64_t bytes = 0;
  std::uint64_t batches = 0;
  std::vector<storage::LogFinding> findings;
  bool all_checked = true;

  void add(const std::vector<storage::LogFinding>& found) {
    findings.insert(findings.end(), found.begin(), found.end());
  }
};

bool is_damage(const storage::LogFinding& finding) {
  return finding.kind != storage::FindingKind::kLeftover;
}

// Whether it is left to the operator.
bool stays(const storage::LogFinding& finding) { return is_damage(finding) && !finding.repairable; }

json::object finding_document(const storage::LogFinding& finding) {
  json::object document{{"kind", storage::to_string(finding.kind)},
                        {"file", finding.file},
                        {"what", finding.what},
                        {"remedy", finding.remedy},
                        {"repaired", finding.repaired}};
  if (finding.kind != storage::FindingKind::kLostRecords) return document;
  document["position"] = finding.position;
  document["end"] = finding.end;
  document["first_offset"] = finding.from.value();
  document["records"] = finding.upto - finding.from;
  return document;
}

void print_log_finding(const storage::LogFinding& finding) {
  const Colour colour = is_damage(finding) ? Colour::kRed : Colour::kBlue;
  std::cout << coloured(storage::to_string(finding.kind), colour) << "  "
            << coloured(escaped(finding.file), Colour::kBold);
  if (finding.end > finding.position) {
    std::cout << ", bytes " << finding.position << " to " << finding.end;
  }
  std::cout << "\n    " << escaped(finding.what) << "\n";
  if (finding.kind == storage::FindingKind::kLostRecords) {
    std::cout << "    lost: "
              << human_count(static_cast<std::uint64_t>(finding.upto - finding.from))
              << " from offset " << finding.from.value() << " on\n";
  }
  std::cout << (finding.repaired ? "    repaired: " : "    repair: ") << escaped(finding.remedy)
            << "\n\n";
}

void print_totals(const LogTotals& totals, const LogCheckOptions& options) {
  if (options.json) {
    json::array findings;
    for (const auto& finding : totals.findings) findings.push_back(finding_document(finding));
    print_json(json::object{{"logs", totals.logs},
                            {"bytes", totals.bytes},
                            {"batches", totals.batches},
                            {"findings", std::move(findings)}});
    return;
  }
  for (const auto& finding : totals.findings) print_log_finding(finding);
  const auto damaged = std::ranges::count_if(totals.findings, &is_damage);
  std::cout << totals.logs << (totals.logs == 1 ? " log" : " logs") << " with "
            << human_bytes(static_cast<double>(totals.bytes)) << ": "
            << (damaged == 0 ? "nothing is damaged" : std::to_string(damaged) + " damaged")
            << ".\n";
  if (options.dry_run && damaged > 0) std::cout << "Nothing was changed.\n";
}

// A data directory that no node uses meanwhile.
struct HeldDirectory {
  std::unique_ptr<rt::FileLock> lock;
  storage::DirectoryNotes notes;
};
struct LogsToCheck {
  std::vector<std::string> directories;  // of the logs
  std::map<std::string, HeldDirectory> held;
};

rt::Task<storage::Result<HeldDirectory>> hold_directory(rt::Disk& disk, std::string path) {
  HeldDirectory held;
  held.lock = CO_TRY(co_await storage::lock_data_directory(disk, path));
  held.notes = CO_TRY(co_await storage::read_notes(disk, std::move(path)));
  co_return std::move(held);
}

// A log's path has to tell its partition and its data directory, which "." does not.
std::string with_own_name(const std::string& log) {
  const std::filesystem::path name = std::filesystem::path(log).filename();
  if (name != "." && name != "..") return log;
  std::error_code error;
  const std::filesystem::path resolved = std::filesystem::canonical(log, error);
  return error ? log : resolved.string();
}

// An exit code when that fails.
rt::Task<std::expected<LogsToCheck, int>> find_logs(rt::Disk& disk,
                                                    const LogCheckOptions& options) {
  LogsToCheck found;
  for (std::string path : options.paths) {
    while (path.size() > 1 && path.ends_with('/')) path.pop_back();
    const auto logs = co_await storage::log_directories(disk, path);
    if (!logs) {
      print_error(logs.error().message);
      co_return std::unexpected(kExitUsage);
    }
    for (const std::string& log : *logs) found.directories.push_back(with_own_name(log));
  }
  for (const std::string& log : found.directories) {
    const std::string directory = storage::data_directory_of(log);
    if (found.held.contains(directory)) continue;
    auto held = co_await hold_directory(disk, directory);
    if (!held) {
      print_error(held.error().message);
      co_return std::unexpected(kExitFailed);
    }
    found.held.emplace(directory, std::move(*held));
  }
  co_return std::move(found);
}

// The node is stopped, so its next start writes the audit entry. False if it will not.
rt::Task<bool> note_losses(rt::Loop& loop, const std::string& log,
                           const std::vector<storage::LogFinding>& findings) {
  std::string lines;
  for (const storage::LogFinding& finding : findings) {
    if (!finding.repaired || finding.kind != storage::FindingKind::kLostRecords) continue;
    lines += fmt::format("log repair gave up {} from {} on in {} at {}\n",
                         base::counted(finding.upto - finding.from, "offset"), finding.from.value(),
                         escaped(finding.file), iso_time(loop.wall_now()));
  }
  if (lines.empty()) co_return true;
  const std::string path =
      storage::data_directory_of(log) + "/" + std::string(config::kAuditNotesFile);
  const auto earlier = co_await rt::read_file(loop.disk(), path);
  rt::IoResult<void> written;
  if (earlier || earlier.error().code == rt::IoErrorCode::kNotFound) {
    if (earlier) lines.insert(0, earlier->text());
    written = co_await rt::write_file_atomically(loop.disk(), path,
                                                 base::SharedBytes::copy_of(base::as_bytes(lines)));
  } else {
    written = std::unexpected(earlier.error());
  }
  if (written) co_return true;
  print_error("the audit trail will lack this repair: cannot write " + path + ": " +
              written.error().to_string());
  co_return false;
}

// Beyond its recovery point a log's damage looks like a write that a crash has cut short.
void warn_of_crashes(const LogsToCheck& logs) {
  for (const auto& [path, held] : logs.held) {
    if (held.notes.stopped_cleanly) continue;
    print_error("warning: " + path +
                " shows no clean shutdown, so this command cannot find damage in the journal, or "
                "in the records after a log's recovery point. To check those too, start the node, "
                "stop it with SIGTERM, and run the command again");
  }
}

rt::Task<int> check_logs(rt::Loop& loop, const LogCheckOptions& options) {
  const auto found = co_await find_logs(loop.disk(), options);
  if (!found) co_return found.error();
  CheckProgress progress(loop);
  LogTotals totals;
  bool all_noted = true;
  for (const auto& [path, held] : found->held) totals.add(held.notes.findings);
  for (const std::string& directory : found->directories) {
    const auto& notes = found->held.at(storage::data_directory_of(directory)).notes;
    auto log = co_await storage::check_log(loop, directory, notes, options.changes(), progress);
    progress.clear();
    if (!log) {
      print_error(log.error().message);
      totals.all_checked = false;
      continue;
    }
    if (!co_await note_losses(loop, directory, log->findings)) all_noted = false;
    ++totals.logs;
    totals.bytes += log->bytes;
    totals.batches += log->batches;
    totals.add(log->findings);
  }
  print_totals(totals, options);
  warn_of_crashes(*found);
  const bool well = std::ranges::none_of(totals.findings, [&](const storage::LogFinding& finding) {
    return options.repair ? stays(finding) : is_damage(finding);
  });
  co_return well&& all_noted&& totals.all_checked ? kExitDone : kExitFailed;
}

CLI::App* add_one(CLI::App& log, const std::string& name, const std::string& help, Action& action,
                  const std::shared_ptr<LogCheckOptions>& options) {
  CLI::App* command = log.add_subcommand(name, help);
  command->add_option("directory", options->paths, "Data directories, or directories of logs")
      ->required();
  command->add_flag("--json", options->json, "One JSON document");
  command->callback(
      [options, &action] { action = [options] { return run_on_loop(&check_logs, *options); }; });
  return command;
}

}  // namespace

void add_log_check(CLI::App& log, Action& action) {
  auto check = std::make_shared<LogCheckOptions>();
  add_one(log, "check", "Check every batch in the logs of a stopped node for damage", action, check)
      ->footer(
          "Examples:\n"
          "  moldau log check data\n"
          "  moldau log check data/hello-0 data/hello-1 --json\n"
          "Exit code 1 says that something is damaged or could not be read.");

  auto repair = std::make_shared<LogCheckOptions>();
  repair->repair = true;
  CLI::App* command = add_one(log, "repair", "Move damaged batches out of logs into .damaged files",
                              action, repair);
  command->add_flag("--dry-run", repair->dry_run, "Only say what would be done");
  command->footer(
      "A node does the same by itself when it meets the damage.\n\nExamples:\n  moldau log repair "
      "data --dry-run\n  moldau log repair data/hello-0\nExit code 1 means that some damage was "
      "not repaired.");
}

}  // namespace moldau::cmd
