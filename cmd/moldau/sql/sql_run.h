// Runs the queries of `moldau sql`, and shows their rows, their progress and their end. SQLite
// blocks the calling thread; the client runs on a loop of another.
#pragma once

#include <optional>
#include <string>

#include "cmd/moldau/sql/result_text.h"
#include "sql/continuous.h"

namespace moldau::cmd {

class RegistryOptions;

struct SqlPlan {
  client::ClusterOptions cluster;
  const RegistryOptions* registry = nullptr;
  ResultText::Form form = ResultText::Form::kTable;
  bool quiet = false;
  bool follow = false;
  client::StartAt from;
  std::optional<sql::EnrichmentOptions> enrichment;
};

// From then on SIGINT and SIGTERM cancel the query, and a second one ends the process.
void cancel_sql_at_signals();

// Each yields the exit code.
// The statements of the text in turn, up to the first that fails.
[[nodiscard]] int run_sql(rt::Loop& client_loop, const SqlPlan& plan, std::string text);
// Those of standard input. On a terminal it prompts, and goes on after a failure.
[[nodiscard]] int run_sql_from_input(rt::Loop& client_loop, const SqlPlan& plan);

}  // namespace moldau::cmd
