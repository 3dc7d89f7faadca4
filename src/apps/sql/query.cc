// Prepares a query, with a table for each topic that SQLite misses, and runs it.
#include "sql/query.h"

#include <algorithm>
#include <set>

#include <fmt/core.h>

#include "base/nearest_word.h"
#include "base/result.h"
#include "schema_client/latest_versions.h"
#include "sql/internal/arithmetic.h"
#include "sql/internal/blame.h"
#include "sql/internal/comparisons.h"
#include "sql/internal/dialect_hints.h"
#include "sql/internal/json_field.h"
#include "sql/internal/null_order.h"
#include "sql/internal/probes.h"
#include "sql/internal/program.h"
#include "sql/internal/query_checks.h"
#include "sql/internal/query_names.h"
#include "sql/internal/rewrite.h"
#include "sql/internal/stateless.h"
#include "sql/internal/statistics.h"
#include "sql/internal/tokens.h"
#include "sql/internal/virtual_table.h"

namespace moldau::sql {
namespace {

using internal::Table;
using internal::Token;
using internal::syntax::Expr;
using internal::syntax::Tree;

constexpr std::string_view kNoSuchTable = "no such table: ";
constexpr std::string_view kNoSuchColumn = "no such column: ";
constexpr std::string_view kLatestPrefix = "latest.";
// About a millisecond.
constexpr int kInstructionsBetweenChecks = 20'000;
// With more lookups than this in a chunk, it pays to run the next one twice and ask for its keys
// together.
constexpr std::size_t kKeysWorthRehearsal = 16;
// A continuous query has no end at which it could tell that a field is missing.
constexpr std::uint64_t kRecordsToMissField = 1000;
// SQLITE_QueryFlattener, which sqlite3.h does not name.
constexpr unsigned kFlattener = 1;
// SQLITE_BloomFilter. That of SQLite 3.40 goes by the length of a text, whatever its collation.
constexpr unsigned kBloomFilter = 0x80000;

bool same_but_for_case(const std::string& a, const std::string& b) {
  return sqlite3_stricmp(a.c_str(), b.c_str()) == 0;
}

// Whether the name stands in the text as a word of its own, and without quotes.
bool stands_bare(std::string_view name, std::string_view sql) {
  const std::size_t at = sql.find(name);
  return at != std::string_view::npos && at > 0 &&
         std::string_view(" \t\r\n,(.").contains(sql[at - 1]);
}

// Without EXPLAIN.
std::string_view body_of(std::string_view sql) {
  const std::vector<Token> tokens = internal::tokens_of(sql);
  const auto first = std::find_if(tokens.begin() + 1, tokens.end(), [](const Token& token) {
    return !token.is_one_of({";", "EXPLAIN", "QUERY", "PLAN"});
  });
  return {first->text.begin(), sql.end()};
}

// SQLite tells a table neither the collation of an IN list, nor that a row is looked up in one.
internal::Narrowing narrowing_for(const Tree& tree) {
  const bool lists_rows = std::ranges::any_of(tree.expressions, [](const Expr& expr) {
    if (expr.kind != Expr::Kind::kIn) return false;
    const Expr& left = expr.operands[0]->unbracketed();
    return left.kind == Expr::Kind::kBracket;
  });
  // For the unmatched rows of such a join, SQLite gives a table the wrong column of a list of rows.
  return {.at_all = true,
          .by_key = !lists_rows,
          .by_equal_number = !lists_rows || !tree.has_join({"right", "full"}),
          .collates = tree.has(Expr::Kind::kCollate)};
}

}  // namespace

struct Query::State {
  State(Source& source, Observer& observer, Mode mode)
      : context{.source = &source,
                .observer = &observer,
                .probes = &probes,
                .continuous = mode == Mode::kContinuous},
        functions(observer),
        fields(functions, context.continuous ? kRecordsToMissField : 1),
        decoding(functions, source),
        tables{.functions = &functions, .decoding = &decoding},
        probes(functions, decoding) {}

  Result<void> open();
  Result<void> check_one_query(std::string_view sql);
  Result<void> review(std::string_view body, const Result<Tree>& tree);
  void expect_paths_of(const Expr& expr);
  void expect_patch(const Expr& patch, const std::string& parent);
  void plan_decoding(serde::Reading reading);
  Result<internal::Rewritten> rewritten(const Result<Tree>& tree);
  std::string made_exact(std::string_view body, const Result<Tree>& tree);
  Result<std::string> with_indexes(std::string_view body, const Result<Tree>& tree);
  void give_warnings(bool at_end);
  Result<void> judge(internal::Judged judged);
  Result<void> compile(std::string_view sql);
  Result<void> add_missing(const std::string& name, std::string_view sql);
  Result<void> add_table(const base::TopicName& topic, bool latest);
  Result<std::optional<base::TopicName>> find_topic(const std::string& name, std::string_view sql);
  Result<void> list_topics();
  std::string hint_for(const std::string& message, std::string_view sql);
  Error explain_failure();
  bool lacks_decode(std::string_view message);
  std::string place_of_culprit(const Table& table, const Row& row, std::string& advice) const;
  Result<std::string> search_for_culprit(std::string& advice);

  internal::Context context;
  internal::Comparisons comparisons;
  internal::Functions functions;
  internal::Arithmetic arithmetic{functions};
  internal::JsonFields fields;
  internal::Decoding decoding;
  internal::CopiedHeaders copied_headers;
  internal::VirtualTables tables;
  // All above outlive it, and it outlives the statements below.
  internal::Database database;
  internal::Probes probes;
  internal::Statement statement;
  std::vector<std::string> warnings;  // about the text alone; they come with the first row
  bool stepped = false;
  bool suspects_query = false;
  internal::OwnErrors own_errors;
  std::vector<ColumnForm> forms;
  std::vector<std::string> columns;
  std::vector<bool> loose;            // as in Rewritten; empty if the query runs as it is written
  std::vector<std::string> digits;    // by column, for bytes()
  std::vector<std::string> unmarked;  // by column, for value()
  std::vector<base::TopicName> topics;
  bool listed = false;
  std::set<std::string> added;  // "schema.topic"
};

// --- Preparing ----------------------------------------------------------------------------------

Result<void> Query::State::list_topics() {
  if (!listed) topics = TRY(context.source->topics());
  listed = true;
  return {};
}

// SQLite ignores the case of names, and Kafka does not.
Result<std::optional<base::TopicName>> Query::State::find_topic(const std::string& name,
                                                                std::string_view sql) {
  TRY(list_topics());
  std::vector<base::TopicName> alike;
  for (const base::TopicName& topic : topics) {
    if (same_but_for_case(topic.value(), name)) alike.push_back(topic);
  }
  if (alike.empty()) return std::nullopt;
  if (alike.size() == 1) return alike.front();
  const auto named = std::ranges::count_if(
      alike, [&](const base::TopicName& topic) { return sql.contains(topic.view()); });
  if (named == 1 && std::ranges::count(alike, base::TopicName(name)) == 1) {
    return base::TopicName(name);
  }
  return fail(ErrorKind::kQuery, "the topics " + alike[0].value() + " and " + alike[1].value() +
                                     " have the same name in SQL, which ignores case; a query can "
                                     "name one of them, spelled exactly");
}

Result<void> Query::State::add_table(const base::TopicName& topic, bool latest) {
  const bool stream = context.continuous && tables.tables.empty();
  const Table::Kind kind = stream                         ? Table::Kind::kStream
                           : latest || context.continuous ? Table::Kind::kLatest
                                                          : Table::Kind::kRecords;
  const auto twin = std::ranges::find(tables.tables, topic, &Table::topic);
  Extent extent;
  if (twin != tables.tables.end()) {
    extent = (*twin)->extent();
  } else if (context.continuous) {
    // It waits for its tables to be whole before each chunk, and need not fail here.
    extent.starts = TRY(context.source->starts(topic));
    extent.ends = TRY(context.source->ends(topic));
  } else {
    extent = TRY(context.source->extent(topic));
  }
  added.insert((latest ? "latest." : "main.") + topic.value());
  return tables.add(database.get(), latest ? "latest" : "main",
                    std::make_unique<Table>(context, topic, kind, std::move(extent)));
}

Result<void> Query::State::add_missing(const std::string& name, std::string_view sql) {
  const auto topic = TRY(find_topic(name, sql));
  if (topic && !added.contains("main." + topic->value())) return add_table(*topic, false);
  const bool latest =
      same_but_for_case(name.substr(0, kLatestPrefix.size()), std::string(kLatestPrefix));
  const std::string rest = latest ? name.substr(kLatestPrefix.size()) : name;
  const auto keyed = TRY(find_topic(rest, sql));
  if (keyed && latest && !added.contains("latest." + keyed->value())) {
    if (context.continuous && tables.tables.empty()) {
      return fail(ErrorKind::kQuery,
                  "a continuous query reads each record of its first table; "
                  "write " +
                      rest + " there, without latest.");
    }
    // The bare name would otherwise come to mean this table.
    if (!added.contains("main." + keyed->value())) TRY(add_table(*keyed, false));
    return add_table(*keyed, true);
  }
  if (keyed) return fail(ErrorKind::kQuery, "write the topic's name in quotes: \"" + rest + "\"");
  std::vector<std::string_view> names;
  for (const base::TopicName& one : topics) names.push_back(one.view());
  const auto similar = base::nearest_word(rest, names);
  return fail(ErrorKind::kQuery,
              "there is no topic " + rest + ", or you may not describe it" +
                  (similar ? "; did you mean " + std::string(*similar) + "?" : std::string()));
}

std::string Query::State::hint_for(const std::string& message, std::string_view sql) {
  if (const std::string_view hint = internal::dialect_hint(message, sql); !hint.empty()) {
    return "; " + std::string(hint);
  }
  if (message.starts_with("no such column")) {
    return "; a topic has the columns partition, offset, timestamp, key, value and headers, and a "
           "field of JSON is value ->> '$.name'";
  }
  if (internal::tokens_of(sql)[1].is("SHOW")) return "; `moldau topic list` shows the tables";
  if (message.ends_with("may not be modified")) return "; --into writes rows to a topic";
  const bool unreadable = message.ends_with("syntax error") || message.starts_with("unrecognized");
  if (!unreadable || !list_topics()) return {};
  for (const base::TopicName& topic : topics) {
    const std::string_view name = topic.view();
    const bool odd = name.find_first_of("-.") != std::string_view::npos ||
                     name.find_first_of("0123456789") == 0 ||
                     sqlite3_keyword_check(name.data(), static_cast<int>(name.size())) != 0;
    if (odd && stands_bare(name, sql)) {
      return "; write the topic's name in quotes: \"" + topic.value() + "\"";
    }
  }
  return "; the dialect is SQLite's, and `moldau help docs/using/sql.md` has examples";
}

// SQLite names one missing table at a time, in the order of the FROM clause.
Result<void> Query::State::compile(std::string_view sql) {
  sqlite3_db_config(database.get(), SQLITE_DBCONFIG_DQS_DML, 0, nullptr);
  for (bool strict = true;;) {
    Result<internal::Statement> prepared = internal::prepare(database.get(), sql);
    if (prepared) {
      statement = std::move(*prepared);
      return {};
    }
    if (functions.failure) return std::unexpected(*functions.failure);
    Error error = std::move(prepared).error();
    if (error.message.starts_with(kNoSuchColumn) && std::exchange(strict, false)) {
      // If it compiles now, that name stands in double quotes. Since 3.41 SQLite says so itself.
      sqlite3_db_config(database.get(), SQLITE_DBCONFIG_DQS_DML, 1, nullptr);
      std::string name = error.message.substr(kNoSuchColumn.size());
      if (name.starts_with('"')) name = name.substr(1, name.rfind('"') - 1);
      warnings.push_back(internal::quoted_name_advice(name));
      continue;
    }
    if (!error.message.starts_with(kNoSuchTable)) {
      error.message += hint_for(error.message, sql);
      return std::unexpected(std::move(error));
    }
    TRY(add_missing(error.message.substr(kNoSuchTable.size()), sql));
  }
}

std::optional<std::string> take_statement(std::string& text) {
  for (std::size_t end = text.find(';'); end != std::string::npos; end = text.find(';', end + 1)) {
    std::string statement = text.substr(0, end + 1);
    if (sqlite3_complete(statement.c_str()) == 0) continue;
    text.erase(0, end + 1);
    return statement;
  }
  return std::nullopt;
}

Result<void> Query::State::open() {
  database = TRY(internal::open_database());
  TRY(functions.open(database.get()));
  TRY(tables.install(database.get()));
  sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, database.get(), kBloomFilter);
  TRY(arithmetic.install());
  functions.comparisons = &comparisons;
  TRY(internal::install_null_order(functions));
  TRY(fields.install());
  TRY(decoding.install());
  TRY(probes.install());
  TRY(internal::install_text_functions(functions));
  TRY(internal::install_time_functions(functions));
  TRY(internal::install_statistics(functions));
  TRY(internal::install_distinct_lists(functions));
  TRY(internal::install_single_value(functions));
  return internal::execute(database.get(), "ATTACH ':memory:' AS latest");
}

Result<void> Query::State::check_one_query(std::string_view sql) {
  if (sqlite3_stmt_readonly(statement.get()) == 0 || sqlite3_column_count(statement.get()) == 0) {
    return fail(
        ErrorKind::kQuery,
        "only queries can be run: SELECT, WITH, VALUES and EXPLAIN. --into writes rows to a "
        "topic, and `moldau topic` creates and deletes topics");
  }
  const std::string_view compiled = sqlite3_sql(statement.get());
  const auto more =
      internal::prepare(database.get(), sql.substr(std::min(compiled.size(), sql.size())));
  if (!more || *more != nullptr) return fail(ErrorKind::kQuery, "give one query, not several");
  return {};
}

// As far as the query spells out the names in the patch.
void Query::State::expect_patch(const Expr& patch, const std::string& parent) {
  const std::vector<const Expr*>& operands = patch.operands;
  if (patch.is(Expr::Kind::kCall, {"json_object"})) {
    for (std::size_t i = 0; i + 1 < operands.size(); i += 2) {
      if (!operands[i]->is_string()) continue;
      expect_patch(operands[i + 1]->unbracketed(),
                   internal::path_of_member(parent, operands[i]->word));
    }
    return;
  }
  const bool is_json = patch.is(Expr::Kind::kCall, {"json"}) && operands.size() == 1;
  const Expr& text = is_json ? operands[0]->unbracketed() : patch;
  if (text.is_string() && (is_json || parent == "$"))
    return fields.expect_patch(internal::json_text_in(text.word), parent);
  fields.expect_edit(parent, {.may_add = patch.kind != Expr::Kind::kNull, .of_patch = true});
}

void Query::State::expect_paths_of(const Expr& expr) {
  if (expr.is(Expr::Kind::kCall, {"json_patch"}) && expr.operands.size() == 2)
    expect_patch(expr.operands[1]->unbracketed(), "$");
  if (expr.kind == Expr::Kind::kNullTest || expr.is(Expr::Kind::kOperator, {"is", "is not"}) ||
      expr.is(Expr::Kind::kCall, {"coalesce", "ifnull", "count"})) {
    for (const Expr* tested : expr.operands) {
      for (const Expr* path : tested->unbracketed().json_paths()) fields.allow_missing(path->word);
    }
  }
  // These ask whether a field is there, or only add it.
  if (expr.is(Expr::Kind::kCall, {"json_type", "json_insert"})) return;
  for (const Expr* path : expr.json_paths()) {
    if (!path->is_string()) continue;
    if (expr.is(Expr::Kind::kCall, {"json_set", "json_replace", "json_remove"})) {
      fields.expect_edit(path->word, {.may_add = expr.word == "json_set"});
    } else {
      fields.expect(path->word);
    }
  }
}

void Query::State::plan_decoding(serde::Reading reading) {
  decoding.use();
  comparisons.may_meet_times = true;
  schema_client::ReadingPlan plan{.continuous = context.continuous, .reading = std::move(reading)};
  for (const std::unique_ptr<Table>& table : tables.tables) plan.topics.push_back(table->topic());
  context.source->plan_decoding(plan);
}

Result<void> Query::State::review(std::string_view body, const Result<Tree>& tree) {
  if (tree) TRY(internal::check_precedence(*tree));
  // Only SQLite's plan shows which arguments a json_each() within subqueries can get.
  const internal::Program program = TRY(internal::program_of(database.get(), body));
  for (const internal::Instruction& one : program) {
    if (one.begins(internal::kNoDocumentPlan))
      return std::unexpected(internal::no_document_error());
  }
  // Without a tree, the query may call anything, and no condition narrows a pass.
  if (!tree) {
    plan_decoding({});
    return {};
  }
  const auto decodes = [](const Expr& expr) { return expr.is(Expr::Kind::kCall, {"decode"}); };
  serde::Reading reading = internal::reading_for(*tree);
  decoding.read_by(reading);
  if (std::ranges::any_of(tree->expressions, decodes)) plan_decoding(std::move(reading));
  std::ranges::move(internal::warnings_about(*tree), std::back_inserter(warnings));
  if (auto mistake = internal::mistake_in(*tree))
    functions.reject(internal::Blame::kQuery, *std::move(mistake));
  functions.expects_no_times = internal::tests_for_no_time(*tree);
  tables.narrowing = narrowing_for(*tree);
  own_errors = internal::OwnErrors(*tree);
  for (const Expr& expr : tree->expressions) expect_paths_of(expr);
  return {};
}

Result<internal::Rewritten> Query::State::rewritten(const Result<Tree>& tree) {
  if (!tree) return std::unexpected(tree.error());
  internal::Rewritten found =
      TRY(internal::rewrite_query(*tree, topics, comparisons, context.continuous));
  TRY(internal::prepare(database.get(), "EXPLAIN QUERY PLAN " + found.sql));
  return found;
}

std::string Query::State::made_exact(std::string_view body, const Result<Tree>& tree) {
  Result<internal::Rewritten> found = rewritten(tree);
  probes.exact = found.has_value();
  tables.narrowing.keys_as_numbers = !found || comparisons.keys_as_numbers();
  if (found) {
    if (sqlite3_stmt_isexplain(statement.get()) == 0) loose = std::move(found->loose);
    forms = std::move(found->forms);
    if (auto mistake = std::move(found->mistake))
      functions.reject(internal::Blame::kQuery, *std::move(mistake));
    return std::move(found->sql);
  }
  decoding.drop_time_marks();
  if (auto mistake = tree ? internal::bare_column_in(*tree) : std::nullopt)
    functions.reject(internal::Blame::kQuery, *std::move(mistake));
  warnings.insert(warnings.begin(),
                  "this query runs with decimals as doubles, times as text, true as 1 and its "
                  "comparisons unchecked, "
                  "since it cannot be made exact (" +
                      found.error().message + "); write that part more simply");
  return std::string(body);
}

// A query that would read a topic again and again gets probes. If that is not enough, SQLite is
// kept from dissolving subqueries, whose rows it can index by itself.
Result<std::string> Query::State::with_indexes(std::string_view body, const Result<Tree>& tree) {
  const auto repeats = [this](const internal::PlanSummary& plan) {
    return context.continuous ? plan.whole_passes : plan.repeated_passes;
  };
  std::string best = made_exact(body, tree);
  internal::PlanSummary plan = TRY(internal::plan_of(database.get(), best));
  if (repeats(plan) == 0 || !tree) return best;
  std::string probed = probes.added_to(*tree);
  if (probes.exact) {
    probed = rewritten(internal::syntax::parse_query(probed))
                 .value_or(internal::Rewritten{.sql = best})
                 .sql;
  }
  if (const auto other = internal::plan_of(database.get(), probed);
      other && repeats(*other) < repeats(plan)) {
    best = probed;
    plan = *other;
  }
  if (repeats(plan) == 0 || context.continuous) return best;
  sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, database.get(), kBloomFilter | kFlattener);
  const auto other = internal::plan_of(database.get(), best);
  if (!other || other->automatic_indexes <= plan.automatic_indexes) {
    sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, database.get(), kBloomFilter);
  }
  return best;
}

Result<std::unique_ptr<Query>> Query::prepare(Source& source, Observer& observer,
                                              std::string_view sql, Mode mode) {
  auto state = std::make_unique<State>(source, observer, mode);
  TRY(state->open());
  sqlite3* database = state->database.get();
  TRY(state->compile(sql));
  if (state->statement == nullptr) return nullptr;
  TRY(state->check_one_query(sql));
  if (mode == Mode::kContinuous) {
    state->copied_headers.open(state->statement.get());
    state->tables.copied_headers = &state->copied_headers;
  }
  for (int i = 0; i < sqlite3_column_count(state->statement.get()); ++i) {
    state->columns.emplace_back(sqlite3_column_name(state->statement.get(), i));
  }
  const std::string_view body = body_of(sql);
  const Result<Tree> tree = internal::syntax::parse_query(body);
  TRY(state->review(body, tree));
  const std::string indexed = TRY(state->with_indexes(body, tree));
  for (const std::unique_ptr<Table>& table : state->tables.tables) table->forget_probes();
  state->statement =
      TRY(internal::prepare(database, std::string(sql.begin(), body.begin()) + indexed));
  sqlite3_stmt* statement = state->statement.get();
  if (mode == Mode::kContinuous) {
    if (state->tables.tables.empty() || sqlite3_stmt_isexplain(statement) != 0) {
      return fail(ErrorKind::kQuery, "a continuous query is a SELECT from a topic");
    }
    TRY(internal::check_stateless(database, indexed, state->tables.tables.front()->topic()));
    // Or the run for each record would begin and end a transaction of its own.
    TRY(internal::execute(database, "BEGIN"));
  }
  TRY(state->judge(internal::Judged::kSoFar));
  if (mode == Mode::kContinuous) state->comparisons.remember_start();
  const auto check = [](void* shared) -> int {
    const auto* context = static_cast<internal::Context*>(shared);
    return context->observer->carry_on(context->progress) ? 0 : 1;
  };
  sqlite3_progress_handler(database, kInstructionsBetweenChecks, check, &state->context);
  return std::unique_ptr<Query>(new Query(std::move(state)));
}

Query::Query(std::unique_ptr<State> state) : state_(std::move(state)) {}
Query::~Query() = default;

// --- Naming the record that failed --------------------------------------------------------------

// Empty unless the row has the bytes for which a function failed.
std::string Query::State::place_of_culprit(const Table& table, const Row& row,
                                           std::string& advice) const {
  for (const internal::Column column : {internal::kValue, internal::kKey}) {
    const auto& bytes = column == internal::kKey ? row.record.key : row.record.value;
    if (!bytes || base::as_text(*bytes) != functions.culprit) continue;
    const char* name = column == internal::kKey ? "key" : "value";
    if (const std::optional<std::string> named = internal::schema_to_decode(row, column)) {
      advice = fmt::format("; it names the schema with the {}, and decode({}) gives it as JSON",
                           *named, name);
    } else if (!context.continuous) {
      advice = fmt::format("; WHERE json_valid({}) leaves such records out", name);
    }
    return fmt::format("the {} at {}", name, place_of(table.topic(), row));
  }
  return {};
}

Result<std::string> Query::State::search_for_culprit(std::string& advice) {
  for (const internal::VirtualTables::Stopped& pass : tables.stopped) {
    std::string place = place_of_culprit(*pass.table, *pass.row, advice);
    if (!place.empty()) return place;
  }
  // GROUP BY and others compute after the pass, when no row knows where it came from.
  for (const std::unique_ptr<Table>& table : tables.tables) {
    const std::unique_ptr<internal::Rows> rows = TRY(table->reopen());
    while (const Row* row = rows != nullptr ? TRY(rows->next()) : nullptr) {
      std::string place = place_of_culprit(*table, *row, advice);
      if (!place.empty()) return place;
    }
  }
  return std::string();
}

bool Query::State::lacks_decode(std::string_view message) {
  const bool of_any_blob = message.starts_with("JSON cannot hold BLOB");
  if (!of_any_blob && message != internal::kMalformedJson) return false;
  for (const internal::VirtualTables::Stopped& pass : tables.stopped) {
    for (const internal::Column part : {internal::kValue, internal::kKey}) {
      const auto& bytes = part == internal::kKey ? pass.row->record.key : pass.row->record.value;
      const bool meant = bytes && (of_any_blob || base::as_text(*bytes) == functions.culprit);
      if (meant && decoding.could_decode(*pass.row, part)) return true;
    }
  }
  return false;
}

Error Query::State::explain_failure() {
  if (auto failure = std::exchange(functions.failure, std::nullopt)) return *std::move(failure);
  Error error = internal::last_error(database.get(), ErrorKind::kRecord).error();
  if (error.kind != ErrorKind::kRecord || context.rehearsing) return error;
  sqlite3_reset(statement.get());
  std::string advice;
  const std::string culprit = functions.culprit ? search_for_culprit(advice).value_or("") : "";
  const bool undecoded = suspects_query && lacks_decode(error.message);
  if (culprit.empty()) {
    if (functions.culprit && error.message == internal::kMalformedJson) {
      error.message += " in " + internal::excerpt_of(*functions.culprit);
    }
    for (const char* word = ", at ";
         const internal::VirtualTables::Stopped& pass : tables.stopped) {
      error.message += std::exchange(word, " with ") + place_of(pass.table->topic(), *pass.row);
    }
  } else if (error.message != internal::kMalformedJson) {
    error.message = "cannot decode " + culprit + ": " + error.message;
  } else {
    error.message = culprit + " is not JSON" + advice;
  }
  if (undecoded || (context.continuous && own_errors.include(error.message)))
    error.kind = ErrorKind::kQuery;
  return error;
}

// Those that need no record come with the first row, and the others once the records are known.
void Query::State::give_warnings(bool at_end) {
  if (std::exchange(stepped, true) && !at_end) return;
  for (const std::string& text : std::exchange(warnings, {})) functions.warn(text, text);
  if (at_end) fields.warn_of_missing(false);
}

// Fails if the result is known to be wrong by now.
Result<void> Query::State::judge(internal::Judged judged) {
  using internal::Blame;
  // The tables of a rehearsal are empty.
  if (!context.rehearsing) comparisons.judge(functions, judged);
  if (!context.rehearsing && judged == internal::Judged::kAll) fields.reject_misspelt();
  if (!functions.mistake) return {};
  const internal::Mistake found = *std::move(functions.mistake);
  functions.mistake.reset();
  if (context.rehearsing || context.observer->tolerates(found.text)) return {};
  if (context.stream_row == nullptr) return fail(ErrorKind::kMistake, found.text);
  const bool of_record = found.blame == Blame::kRecord ||
                         (found.blame == Blame::kRecordUnlessFirst && !suspects_query);
  return fail(
      of_record ? ErrorKind::kRecord : ErrorKind::kMistake,
      "at " + place_of(tables.tables.front()->topic(), *context.stream_row) + ": " + found.text);
}

// --- Running ------------------------------------------------------------------------------------

const std::vector<std::string>& Query::columns() const { return state_->columns; }

const Progress& Query::progress() const { return state_->context.progress; }

std::vector<base::TopicName> Query::topics() const {
  std::vector<base::TopicName> names;
  for (const std::unique_ptr<Table>& table : state_->tables.tables) {
    if (std::ranges::count(names, table->topic()) == 0) names.push_back(table->topic());
  }
  return names;
}

Result<bool> Query::step() {
  const int code = sqlite3_step(state_->statement.get());
  Result<bool> result = code == SQLITE_ROW;
  if (code == SQLITE_ROW || code == SQLITE_DONE) {
    using enum internal::Judged;
    const Result<void> judged = state_->judge(code == SQLITE_ROW           ? kSoFar
                                              : state_->context.continuous ? kRecord
                                                                           : kAll);
    if (judged) state_->give_warnings(code == SQLITE_DONE);
    if (!judged) result = std::unexpected(judged.error());
  } else {
    result = std::unexpected(state_->explain_failure());
    state_->functions.mistake.reset();
  }
  if (result.value_or(false)) return true;
  // The next record is not judged by the values of one that has failed.
  if (!result) state_->comparisons.return_to_start();
  state_->functions.culprit.reset();
  state_->tables.stopped.clear();
  if (!result || state_->context.continuous) return result;
  for (const std::unique_ptr<Table>& table : state_->tables.tables) {
    TRY(table->check_not_truncated());
  }
  return result;
}

Value Query::value(std::size_t column) const {
  using internal::Kind;
  using internal::Typed;
  sqlite3_value* cell = sqlite3_column_value(state_->statement.get(), static_cast<int>(column));
  const bool loose = !state_->loose.empty() && state_->loose[column];
  Typed found = loose ? Typed::unboxed(cell) : Typed::plain(cell);
  if (loose && found.is_json()) {
    state_->unmarked.resize(state_->columns.size());
    found.text = internal::without_time_marks(found.text, state_->unmarked[column]);
  }
  switch (found.kind) {
    case Kind::kNull:
      return {};
    case Kind::kInteger:
      return {.type = Value::Type::kInteger, .integer = found.integer};
    case Kind::kReal:
      return {.type = Value::Type::kReal, .real = found.real};
    case Kind::kDecimal:
    case Kind::kFraction:
      return {.type = Value::Type::kDecimal, .bytes = found.text};
    case Kind::kBoolean:
    case Kind::kContainer:
      return {.type = Value::Type::kJson, .bytes = found.text};
    case Kind::kBlob:
      return {.type = Value::Type::kBlob, .bytes = found.text};
    default:
      return {.type = Value::Type::kText, .bytes = found.text};
  }
}

std::optional<base::Bytes> Query::bytes(std::size_t column) const {
  const Value found = value(column);
  if (found.type == Value::Type::kNull) return std::nullopt;
  const bool real = found.type == Value::Type::kReal;
  if (!real && found.type != Value::Type::kInteger) return base::as_bytes(found.bytes);
  state_->digits.resize(state_->columns.size());
  state_->digits[column] =
      real ? internal::text_of_real(found.real) : std::to_string(found.integer);
  return base::as_bytes(state_->digits[column]);
}

void Query::warn(std::string_view subject, const std::string& text) {
  state_->functions.warn(subject, text);
}

const base::TopicName& Query::stream() const { return state_->tables.tables.front()->topic(); }

void Query::begin(const Row& row) {
  sqlite3_reset(state_->statement.get());
  state_->tables.stopped.clear();
  state_->context.stream_row = &row;
  state_->copied_headers.begin_record();
}

void Query::finish() { state_->fields.warn_of_missing(true); }

internal::CopiedHeaders& Query::copied_headers() { return state_->copied_headers; }

void Query::suspect_query(bool suspected) { state_->suspects_query = suspected; }

ColumnForm Query::form_of(std::size_t column) const {
  return column < state_->forms.size() ? state_->forms[column] : ColumnForm::kAny;
}

Result<void> Query::prepare_for(const Chunk& chunk) {
  internal::Context& context = state_->context;
  sqlite3_reset(state_->statement.get());
  state_->tables.stopped.clear();
  TRY(state_->decoding.forget());
  TRY(context.took(chunk));
  for (const std::unique_ptr<Table>& table : state_->tables.tables) TRY(table->refresh());
  if (chunk.rows.empty() || std::exchange(context.keys_asked, 0) <= kKeysWorthRehearsal) return {};
  context.rehearsing = true;
  Result<bool> stepped = true;
  for (const Row& row : chunk.rows) {
    begin(row);
    while ((stepped = step()).value_or(false)) {
    }
    if (!stepped && stepped.error().kind == ErrorKind::kRecord) stepped = false;
    if (!stepped) break;
  }
  context.rehearsing = false;
  state_->comparisons.return_to_start();
  TRY(stepped);
  for (const std::unique_ptr<Table>& table : state_->tables.tables) TRY(table->ask_noted_keys());
  return {};
}

}  // namespace moldau::sql
