// The commands of the moldau binary. Each file adds its own to the command line: its options, its
// help with examples, and what runs when it is chosen. Exit codes: 0 done, 1 failed, 2 wrong usage.
#pragma once

#include <functional>

#include <CLI/CLI.hpp>

namespace moldau::cmd {

// Set by the chosen command's callback; main() runs it after parsing.
using Action = std::function<int()>;

void add_start(CLI::App& app, Action& action);
void add_edge(CLI::App& app, Action& action);
void add_storage(CLI::App& app, Action& action);
void add_security(CLI::App& app, Action& action);
void add_topic(CLI::App& app, Action& action);
void add_produce(CLI::App& app, Action& action);
void add_consume(CLI::App& app, Action& action);
void add_get(CLI::App& app, Action& action);
void add_schema(CLI::App& app, Action& action);
void add_logs(CLI::App& app, Action& action);
void add_sql(CLI::App& app, Action& action);
void add_log(CLI::App& app, Action& action);
void add_group(CLI::App& app, Action& action);
void add_txn(CLI::App& app, Action& action);
void add_link(CLI::App& app, Action& action);
void add_residency(CLI::App& app, Action& action);
void add_tier(CLI::App& app, Action& action);
void add_config(CLI::App& app, Action& action);
void add_quota(CLI::App& app, Action& action);
void add_user(CLI::App& app, Action& action);
void add_acl(CLI::App& app, Action& action);
void add_cluster(CLI::App& app, Action& action);
void add_quorum(CLI::App& app, Action& action);
void add_metrics(CLI::App& app, Action& action);
void add_check(CLI::App& app, Action& action);
void add_completion(CLI::App& app, Action& action);
void add_bench(CLI::App& app, Action& action);
void add_sim(CLI::App& app, Action& action);
void add_version(CLI::App& app, Action& action);

inline constexpr int kExitDone = 0;
inline constexpr int kExitFailed = 1;
inline constexpr int kExitUsage = 2;

}  // namespace moldau::cmd
