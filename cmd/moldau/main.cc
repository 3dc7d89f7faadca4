// moldau: a Kafka node and the tools around it, in one binary.
#include <string_view>
#include <vector>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/usage/command_tree.h"
#include "cmd/moldau/usage/completion.h"
#include "cmd/moldau/usage/usage_error.h"

namespace {

// Hidden: parses the words that follow and runs nothing, to test the commands that messages name.
constexpr std::string_view kParseCommand = "__parse";

// Spellings from other tools. `moldau --config FILE` (or -c) is `moldau start --config FILE`, for
// harnesses that start Kafka that way.
std::vector<const char*> usual_spelling(int argc, char** argv) {
  std::vector<const char*> arguments(argv, argv + argc);
  const std::string_view first = argc > 1 ? argv[1] : "";
  if (first == "-c" || first == "--config" || first.starts_with("--config=")) {
    arguments.insert(arguments.begin() + 1, "start");
  } else if (first == "--version") {
    arguments[1] = "version";
  } else if (first == "help") {
    arguments.erase(arguments.begin() + 1);
    arguments.push_back("--help");
  }
  return arguments;
}

}  // namespace

int main(int argc, char** argv) {
  using namespace moldau::cmd;
  CLI::App app("Moldau: Apache Kafka in C++, one binary");
  app.require_subcommand(1);
  app.footer(
      "Run `moldau COMMAND --help` or `moldau help COMMAND` for its options and examples.\n"
      "`moldau --config FILE` is short for `moldau start --config FILE`.\n\n"
      "First steps:\n"
      "  moldau start --data-dir data\n"
      "  moldau topic create hello --partitions 3\n"
      "  echo world | moldau produce hello\n"
      "  moldau consume hello --from beginning --exit");
  Action action;
  add_start(app, action);
  add_edge(app, action);
  add_storage(app, action);
  add_topic(app, action);
  add_group(app, action);
  add_txn(app, action);
  add_produce(app, action);
  add_consume(app, action);
  add_get(app, action);
  add_schema(app, action);
  add_logs(app, action);
  add_sql(app, action);
  add_config(app, action);
  add_quota(app, action);
  add_user(app, action);
  add_acl(app, action);
  add_security(app, action);
  add_cluster(app, action);
  add_link(app, action);
  add_residency(app, action);
  add_tier(app, action);
  add_quorum(app, action);
  add_metrics(app, action);
  add_check(app, action);
  add_log(app, action);
  add_bench(app, action);
  add_sim(app, action);
  add_completion(app, action);
  add_version(app, action);
  if (argc > 1 && argv[1] == kCompleteCommand) {
    return print_candidates(app, {argv + 2, argv + argc});
  }
  if (argc > 1 && argv[1] == kTreeCommand) return print_command_tree(app);
  const bool only_parse = argc > 1 && argv[1] == kParseCommand;
  const std::vector<const char*> arguments =
      only_parse ? usual_spelling(argc - 1, argv + 1) : usual_spelling(argc, argv);
  try {
    app.parse(static_cast<int>(arguments.size()), arguments.data());
  } catch (const CLI::Success& help) {
    return app.exit(help);
  } catch (const CLI::ParseError& error) {
    print_error(usage_text(app, {arguments.begin() + 1, arguments.end()}, error));
    return kExitUsage;
  }
  if (only_parse) return kExitDone;
  return action ? action() : kExitUsage;
}
