// One statement from its text to its exit code; the prompt.
#include "cmd/moldau/sql/sql_run.h"

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <iostream>
#include <poll.h>
#include <unistd.h>

#include "base/result.h"
#include "base/text.h"
#include "base/text_file.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/registry_options.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "sql/cluster_source.h"
#include "sql/inherited_rule.h"

namespace moldau::cmd {
namespace {

constexpr std::size_t kSqlTextBytesMax = std::size_t{16} << 20;
constexpr std::size_t kSqlFlushBytes = std::size_t{64} << 10;
constexpr std::uint64_t kTicksPerSecond = std::chrono::seconds(1) / sql::BlockingClient::kTick;
constexpr int kExitBySignal = 128;
constexpr std::string_view kPromptHelp =
    "End a query with a semicolon. Each topic is a table with the columns partition, offset,\n"
    "timestamp, key, value and headers; latest.TOPIC has the newest record of each key.\n"
    "  .tables   lists the topics\n"
    "  .quit     ends, as Ctrl-D does; Ctrl-C cancels a query\n";

std::atomic<bool> sql_cancel{false};
std::atomic<int> sql_signal{0};

void on_sql_signal(int number) {
  sql_signal.store(number);
  if (sql_cancel.exchange(true)) ::_exit(kExitBySignal + number);
}

// Standard output and standard error of one statement.
class SqlScreen final : public sql::Observer {
 public:
  SqlScreen(const sql::BlockingClient& client, const SqlPlan& plan)
      : client_(&client),
        plan_(&plan),
        shows_progress_(!plan.quiet && is_terminal(STDERR_FILENO)) {}

  void add_row(const sql::Query& query) {
    row_.resize(query.columns().size());
    for (std::size_t i = 0; i < row_.size(); ++i) row_[i] = query.value(i);
    text_of(query).add(row_, out_);
    if (out_.size() >= kSqlFlushBytes) flush();
  }

  // A query that has failed before its first row prints nothing.
  void finish(const sql::Query* complete) {
    if (complete != nullptr) text_of(*complete).finish(out_);
    if (text_) text_->release(out_);
    flush();
    clear_progress();
  }

  // Drops the rows that are not printed yet.
  void discard() {
    text_.reset();
    out_.clear();
  }

  void notice(const std::string& text) override {
    clear_progress();
    print_error(text);
  }

  bool carry_on(const sql::Progress& progress) override {
    const std::uint64_t tick = client_->ticks();
    if (std::exchange(tick_, tick) != tick) {
      if (text_ && (plan_->follow || tick >= kTicksPerSecond)) text_->release(out_);
      flush();
      if (plan_->follow && !plan_->enrichment) check_reader();
      if (shows_progress_ && tick >= shown_at_ + kTicksPerSecond) show_progress(progress);
    }
    return !client_->cancel_requested() && write_error_ == 0;
  }

  [[nodiscard]] int write_error() const { return write_error_; }
  [[nodiscard]] std::string summary() const {
    return human_count(committed.read) + " records read, " + human_count(committed.written) +
           " written" +
           (committed.dead > 0 ? ", " + human_count(committed.dead) + " set aside" : std::string());
  }

  sql::EnrichmentCounts committed;

 private:
  ResultText& text_of(const sql::Query& query) {
    if (text_) return *text_;
    return text_.emplace(plan_->form, query.columns(), is_terminal(STDOUT_FILENO));
  }

  void flush() {
    if (!out_.empty()) clear_progress();
    for (std::string_view rest = out_; !rest.empty() && write_error_ == 0;) {
      const ssize_t count = ::write(STDOUT_FILENO, rest.data(), rest.size());
      pollfd room{.fd = STDOUT_FILENO, .events = POLLOUT, .revents = 0};
      if (count >= 0) {
        rest.remove_prefix(static_cast<std::size_t>(count));
      } else if (errno == EAGAIN) {
        ::poll(&room, 1, -1);
      } else if (errno != EINTR) {
        write_error_ = errno;
      }
    }
    out_.clear();
  }

  void check_reader() {
    pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
    if (::poll(&output, 1, 0) == 1 && write_error_ == 0) write_error_ = EPIPE;
  }

  void show_progress(const sql::Progress& progress) {
    const auto seconds = static_cast<double>(tick_ - shown_at_) / kTicksPerSecond;
    const auto bytes =
        static_cast<double>(progress.bytes - std::exchange(shown_bytes_, progress.bytes));
    shown_at_ = tick_;
    std::string line = plan_->enrichment ? summary() : human_count(progress.records) + " records";
    line += ", " + human_bytes(bytes / seconds) + "/s";
    if (progress.offsets_left > 0) {
      line += ", " + human_count(static_cast<std::uint64_t>(progress.offsets_left)) + " to go";
    }
    std::cerr << "\r\x1b[K" << line << std::flush;
    progress_shown_ = true;
  }

  void clear_progress() {
    if (std::exchange(progress_shown_, false)) std::cerr << "\r\x1b[K" << std::flush;
  }

  const sql::BlockingClient* client_;
  const SqlPlan* plan_;
  std::optional<ResultText> text_;
  std::vector<sql::Value> row_;
  std::string out_;
  int write_error_ = 0;
  bool shows_progress_;
  bool progress_shown_ = false;
  std::uint64_t tick_ = 0;
  std::uint64_t shown_at_ = 0;
  std::uint64_t shown_bytes_ = 0;
};

sql::Result<void> write_into_topic(sql::BlockingClient& client, sql::Source& source,
                                   SqlScreen& screen, sql::Query& query,
                                   const sql::EnrichmentOptions& options, bool quiet) {
  TRY(sql::check_enrichment(query, options));
  const std::string rule =
      TRY(client.call(sql::strictest_rule(client.cluster(), query.topics()))).list();
  TRY(client.call(find_or_create_topic(client.cluster(), options.into, rule)));
  if (options.dead_letter) {
    TRY(client.call(find_or_create_topic(client.cluster(), *options.dead_letter, rule)));
  }
  sql::Result<void> done = sql::enrich(client, source, screen, query, options, screen.committed);
  if (!quiet && (done || screen.committed.read > 0)) screen.notice(screen.summary());
  if (screen.committed.dead == 0 || screen.committed.written > 0) return done;
  if (!done && done.error().kind != sql::ErrorKind::kCancelled) screen.notice(done.error().message);
  return sql::fail(sql::ErrorKind::kFailed,
                   "the query has written nothing but dead letters; their header moldau.error says "
                   "why. Group " +
                       options.group.value() +
                       " has passed those records, so after a correction move it back with `moldau "
                       "group reset`");
}

sql::Result<void> execute_sql(sql::BlockingClient& client, SqlScreen& screen, const SqlPlan& plan,
                              std::string_view text) {
  const auto registry = plan.registry->open(*client.cluster());
  if (!registry) return sql::fail(sql::ErrorKind::kQuery, registry.error());
  sql::ClusterSource source(client, screen, **registry);
  const bool continuous = plan.follow || plan.enrichment.has_value();
  const std::unique_ptr<sql::Query> query = TRY(sql::Query::prepare(
      source, screen, text, continuous ? sql::Query::Mode::kContinuous : sql::Query::Mode::kOnce));
  if (query == nullptr) {
    if (!continuous) return {};
    return sql::fail(sql::ErrorKind::kQuery, "--follow and --into need a query");
  }
  if (plan.enrichment) {
    sql::EnrichmentOptions options = *plan.enrichment;
    if (plan.registry->is_another()) options.other_registry = registry->get();
    return write_into_topic(client, source, screen, *query, options, plan.quiet);
  }
  if (plan.follow) {
    sql::Result<void> ended =
        sql::follow(source, screen, *query, plan.from, [&] { screen.add_row(*query); });
    query->finish();
    return ended;
  }
  while (TRY(query->step())) screen.add_row(*query);
  screen.finish(query.get());
  return {};
}

int run_sql_statement(rt::Loop& loop, const SqlPlan& plan, std::string_view text) {
  sql::BlockingClient client(loop, plan.cluster, sql_cancel);
  SqlScreen screen(client, plan);
  const sql::Result<void> done = execute_sql(client, screen, plan, text);
  if (!done && done.error().kind == sql::ErrorKind::kMistake && !plan.follow) screen.discard();
  screen.finish(nullptr);
  if (const int error = screen.write_error(); error != 0) {
    // A reader that has had enough is no news.
    if (error != EPIPE)
      print_error(std::string("cannot write to standard output: ") + std::strerror(error));
    return kExitFailed;
  }
  if (done) return kExitDone;
  // That is how a query without an end ends.
  if (done.error().kind == sql::ErrorKind::kCancelled && plan.follow) return kExitDone;
  print_error(done.error().message);
  return done.error().kind == sql::ErrorKind::kQuery ? kExitUsage : kExitFailed;
}

// --- Standard input -----------------------------------------------------------------------------

enum class Typed : std::uint8_t { kMore, kEnd, kInterrupted, kFailed };

Typed read_sql_input(std::string& text) {
  std::array<char, 4096> piece{};
  const ssize_t count = ::read(STDIN_FILENO, piece.data(), piece.size());
  if (count < 0 && errno == EINTR) return Typed::kInterrupted;
  if (count < 0) {
    print_error(std::string("cannot read standard input: ") + std::strerror(errno));
    return Typed::kFailed;
  }
  text.append(piece.data(), static_cast<std::size_t>(count));
  if (text.size() <= kSqlTextBytesMax) return count == 0 ? Typed::kEnd : Typed::kMore;
  print_error("standard input has more than " + human_bytes(kSqlTextBytesMax) +
              " of SQL; records are written with `moldau produce`");
  return Typed::kFailed;
}

// SQLite ends a comment only at an LF. Elsewhere a CR is a space, and does no harm.
bool has_comment_ended_by_cr(std::string_view text) {
  for (std::size_t at = 0; (at = text.find("--")) != std::string_view::npos;) {
    const std::string_view comment = text.substr(at, text.find('\n', at) - at);
    if (base::trim(comment, base::kWhitespace).contains('\r')) return true;
    text.remove_prefix(at + comment.size());
  }
  return false;
}

void list_sql_tables(rt::Loop& loop, const SqlPlan& plan) {
  sql::BlockingClient client(loop, plan.cluster, sql_cancel);
  SqlScreen screen(client, plan);
  const auto registry = plan.registry->open(*client.cluster());
  if (!registry) return print_error(registry.error());
  const auto topics = sql::ClusterSource(client, screen, **registry).topics();
  if (!topics) return print_error(topics.error().message);
  for (const base::TopicName& topic : *topics) std::cout << escaped(topic.view()) << "\n";
  std::cout.flush();
}

int prompt_for_sql(rt::Loop& loop, const SqlPlan& plan) {
  std::cerr << kPromptHelp;
  std::string text;
  while (sql_signal.load() != SIGTERM) {
    sql_cancel.store(false);
    std::cerr << (text.empty() ? "sql> " : "...> ") << std::flush;
    const Typed typed = read_sql_input(text);
    if (typed == Typed::kFailed) return kExitFailed;
    if (typed != Typed::kMore) std::cerr << "\n";
    if (typed == Typed::kEnd) break;
    if (typed == Typed::kInterrupted) text.clear();
    std::string_view word = base::trim(text, base::kWhitespace);
    if (word.ends_with(';')) word.remove_suffix(1);
    if (word == ".quit" || word == ".exit" || word == "quit" || word == "exit") break;
    if (word == ".tables") {
      list_sql_tables(loop, plan);
      text.clear();
    } else if (word.starts_with('.') || word == "help") {
      std::cerr << kPromptHelp;
      text.clear();
    }
    while (const std::optional<std::string> statement = sql::take_statement(text)) {
      if (run_sql_statement(loop, plan, *statement) != kExitDone || sql_cancel.load()) text.clear();
    }
    if (base::trim(text, base::kWhitespace).empty()) text.clear();
  }
  return kExitDone;
}

}  // namespace

void cancel_sql_at_signals() {
  struct sigaction action{};
  action.sa_handler = &on_sql_signal;  // Without SA_RESTART: it ends the wait at the prompt.
  for (const int number : {SIGINT, SIGTERM}) ::sigaction(number, &action, nullptr);
}

int run_sql(rt::Loop& client_loop, const SqlPlan& plan, std::string text) {
  auto decoded = base::decode_text_file(text);
  if (!decoded) {
    print_error("the query " + decoded.error());
    return kExitUsage;
  }
  text = std::move(*decoded);
  if (has_comment_ended_by_cr(text)) {
    print_error(
        "the query ends its lines with CR alone, so a comment would hide all that follows it; "
        "convert it with tr '\\r' '\\n'");
    return kExitUsage;
  }
  if (!plan.follow && !plan.enrichment) {
    while (const std::optional<std::string> statement = sql::take_statement(text)) {
      const int code = run_sql_statement(client_loop, plan, *statement);
      if (code != kExitDone) return code;
    }
  }
  return run_sql_statement(client_loop, plan, text);
}

int run_sql_from_input(rt::Loop& client_loop, const SqlPlan& plan) {
  if (is_terminal(STDIN_FILENO)) return prompt_for_sql(client_loop, plan);
  std::string text;
  Typed typed = Typed::kMore;
  while (typed == Typed::kMore) typed = read_sql_input(text);
  if (typed != Typed::kEnd) return kExitFailed;
  if (!base::trim(text, base::kWhitespace).empty())
    return run_sql(client_loop, plan, std::move(text));
  print_error("there is no query: give one as an argument or on standard input");
  return kExitUsage;
}

}  // namespace moldau::cmd
