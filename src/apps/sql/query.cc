// Prepares a query, with a table for each topic that SQLite misses, and runs it.
#include "sql/query.h"

#include <algorithm>
#include <set>

#include "base/nearest_word.h"
#include "base/result.h"
#include "sql/internal/json_field.h"
#include "sql/internal/stateless.h"
#include "sql/internal/virtual_table.h"

namespace moldau::sql {
namespace {

using internal::Table;

constexpr std::string_view kNoSuchTable = "no such table: ";
constexpr std::string_view kLatestPrefix = "latest.";
// About a millisecond.
constexpr int kInstructionsBetweenChecks = 20'000;
// With more lookups than this in a chunk, it pays to run the next one twice and ask for its keys
// together.
constexpr std::size_t kKeysWorthRehearsal = 16;

bool same_but_for_case(const std::string& a, const std::string& b) {
  return sqlite3_stricmp(a.c_str(), b.c_str()) == 0;
}

// Whether the name stands in the text as a word of its own, and without quotes.
bool stands_bare(std::string_view name, std::string_view sql) {
  const std::size_t at = sql.find(name);
  return at != std::string_view::npos && at > 0 &&
         std::string_view(" \t\r\n,(.").contains(sql[at - 1]);
}

}  // namespace

struct Query::State {
  Result<void> compile(std::string_view sql);
  Result<void> add_missing(const std::string& name, std::string_view sql);
  Result<void> add_table(const base::TopicName& topic, bool latest);
  Result<std::optional<base::TopicName>> find_topic(const std::string& name, std::string_view sql);
  Result<void> list_topics();
  std::string hint_for(const std::string& message, std::string_view sql);
  Error explain_failure();
  Result<bool> is_json(const Row& row);
  Result<std::string> first_that_is_not_json();

  internal::Context context;
  internal::VirtualTables tables;
  internal::Database database;
  internal::Statement statement;
  internal::Statement json_check;
  std::vector<std::string> columns;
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
  if (message.starts_with("no such column")) {
    return "; a topic has the columns partition, offset, timestamp, key, value and headers, and a "
           "field of JSON is value ->> '$.name'";
  }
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
  return {};
}

// SQLite names one missing table at a time, in the order of the FROM clause.
Result<void> Query::State::compile(std::string_view sql) {
  for (;;) {
    Result<internal::Statement> prepared = internal::prepare(database.get(), sql);
    if (prepared) {
      statement = std::move(*prepared);
      return {};
    }
    if (tables.failure) return std::unexpected(*tables.failure);
    Error error = std::move(prepared).error();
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

Result<std::unique_ptr<Query>> Query::prepare(Source& source, Observer& observer,
                                              std::string_view sql, Mode mode) {
  auto state = std::make_unique<State>();
  state->context = {
      .source = &source, .observer = &observer, .continuous = mode == Mode::kContinuous};
  state->database = TRY(internal::open_database());
  sqlite3* database = state->database.get();
  TRY(state->tables.install(database));
  TRY(internal::install_json_field(database));
  TRY(internal::execute(database, "ATTACH ':memory:' AS latest"));
  TRY(state->compile(sql));
  sqlite3_stmt* statement = state->statement.get();
  if (statement == nullptr) return nullptr;
  if (sqlite3_stmt_readonly(statement) == 0 || sqlite3_column_count(statement) == 0) {
    return fail(
        ErrorKind::kQuery,
        "only queries can be run: SELECT, WITH, VALUES and EXPLAIN. --into writes rows to a "
        "topic, and `moldau topic` creates and deletes topics");
  }
  const std::string_view compiled = sqlite3_sql(statement);
  const auto more = internal::prepare(database, sql.substr(std::min(compiled.size(), sql.size())));
  if (!more || *more != nullptr) return fail(ErrorKind::kQuery, "give one query, not several");
  for (int i = 0; i < sqlite3_column_count(statement); ++i) {
    state->columns.emplace_back(sqlite3_column_name(statement, i));
  }
  if (mode == Mode::kContinuous) {
    if (state->tables.tables.empty() || sqlite3_stmt_isexplain(statement) != 0) {
      return fail(ErrorKind::kQuery, "a continuous query is a SELECT from a topic");
    }
    TRY(internal::check_stateless(database, sql, state->tables.tables.front()->topic()));
    // Or the run for each record would begin and end a transaction of its own.
    TRY(internal::execute(database, "BEGIN"));
  }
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

Result<bool> Query::State::is_json(const Row& row) {
  if (!row.record.value) return true;
  if (json_check == nullptr) {
    json_check = TRY(internal::prepare(database.get(), "SELECT json_valid(CAST(? AS TEXT))"));
  }
  internal::bind_bytes(json_check.get(), 1, row.record.value);
  const bool valid =
      sqlite3_step(json_check.get()) == SQLITE_ROW && sqlite3_column_int(json_check.get(), 0) != 0;
  if (sqlite3_reset(json_check.get()) == SQLITE_OK) return valid;
  return internal::last_error(database.get(), ErrorKind::kFailed);
}

// GROUP BY and others compute after the pass, when no row knows where it came from.
Result<std::string> Query::State::first_that_is_not_json() {
  std::string places;
  for (const std::unique_ptr<Table>& table : tables.tables) {
    const std::unique_ptr<internal::Rows> rows = TRY(table->reopen());
    while (const Row* row = rows != nullptr ? TRY(rows->next()) : nullptr) {
      if (TRY(is_json(*row))) continue;
      places += (places.empty() ? "" : " and at ") + place_of(table->topic(), *row);
      break;
    }
  }
  return places;
}

Error Query::State::explain_failure() {
  if (tables.failure) {
    Error failure = std::move(*tables.failure);
    tables.failure.reset();
    return failure;
  }
  Error error = internal::last_error(database.get(), ErrorKind::kRecord).error();
  if (error.kind != ErrorKind::kRecord || context.rehearsing) return error;
  sqlite3_reset(statement.get());
  const bool about_json = error.message == "malformed JSON";
  std::string at;
  std::string not_json;
  for (const internal::VirtualTables::Stopped& pass : tables.stopped) {
    const std::string place = place_of(pass.table->topic(), *pass.row);
    at += (at.empty() ? "" : " with ") + place;
    if (!about_json || is_json(*pass.row).value_or(true)) continue;
    not_json += (not_json.empty() ? "" : " and at ") + place;
  }
  if (about_json && not_json.empty()) not_json = first_that_is_not_json().value_or("");
  if (!not_json.empty()) {
    error.message = "the value at " + not_json + " is not JSON";
    if (!context.continuous) error.message += "; WHERE json_valid(value) leaves such records out";
  } else if (!at.empty()) {
    error.message += ", at " + at;
  }
  return error;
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
  if (code == SQLITE_ROW) return true;
  Result<bool> result = false;
  if (code != SQLITE_DONE) result = std::unexpected(state_->explain_failure());
  state_->tables.stopped.clear();
  if (!result || state_->context.continuous) return result;
  for (const std::unique_ptr<Table>& table : state_->tables.tables) {
    TRY(table->check_not_truncated());
  }
  return result;
}

Value Query::value(std::size_t column) const {
  sqlite3_stmt* statement = state_->statement.get();
  const auto index = static_cast<int>(column);
  switch (sqlite3_column_type(statement, index)) {
    case SQLITE_INTEGER:
      return {.type = Value::Type::kInteger, .integer = sqlite3_column_int64(statement, index)};
    case SQLITE_FLOAT:
      return {.type = Value::Type::kReal, .real = sqlite3_column_double(statement, index)};
    case SQLITE_TEXT:
      return {.type = Value::Type::kText, .bytes = internal::column_text(statement, index)};
    case SQLITE_BLOB:
      return {.type = Value::Type::kBlob, .bytes = internal::column_text(statement, index)};
    default:
      return {};
  }
}

std::optional<base::Bytes> Query::bytes(std::size_t column) const {
  return internal::column_bytes(state_->statement.get(), static_cast<int>(column));
}

const base::TopicName& Query::stream() const { return state_->tables.tables.front()->topic(); }

void Query::begin(const Row& row) {
  sqlite3_reset(state_->statement.get());
  state_->tables.stopped.clear();
  state_->context.stream_row = &row;
}

Result<void> Query::prepare_for(const Chunk& chunk) {
  internal::Context& context = state_->context;
  sqlite3_reset(state_->statement.get());
  state_->tables.stopped.clear();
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
  TRY(stepped);
  for (const std::unique_ptr<Table>& table : state_->tables.tables) TRY(table->ask_noted_keys());
  return {};
}

}  // namespace moldau::sql
