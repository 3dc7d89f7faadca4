#include "cmd/moldau/usage/rpk_spellings.h"

#include <string_view>

#include <fmt/core.h>

namespace moldau::cmd {
namespace {

struct RpkSpelling {
  std::string_view command;  // rpk's; with a flag it is Moldau's, or empty for any command
  std::string_view flag;
  std::string_view ours;
};

// The last row that matches wins. tests/commands/spellings.py walks the rows. A row does not read
// the user's arguments, so it leaves every choice that changes something as a placeholder.
constexpr RpkSpelling kRpkSpellings[] = {
    {"topic consume", "", "consume TOPIC"},
    {"topic produce", "", "produce TOPIC"},
    {"topic ls", "", "topic list"},
    {"topic add-partitions", "", "topic alter TOPIC --partitions TOTAL"},
    {"topic alter-config", "", "config set topic TOPIC KEY=VALUE"},
    {"topic trim-prefix", "", "topic trim TOPIC --partition N --before OFFSET"},
    {"topic describe-storage", "", "topic describe TOPIC --offsets"},
    {"group ls", "", "group list"},
    {"group seek", "", "group reset GROUP --topic TOPIC --to POSITION"},
    {"group offset-delete", "", "group delete GROUP --topic TOPIC:PARTITION"},
    {"cluster health", "", "check"},
    {"cluster info", "", "cluster"},
    {"cluster metadata", "", "cluster"},
    {"cluster status", "", "cluster"},
    {"cluster logdirs", "", "cluster disks"},
    {"cluster config", "", "config describe broker all"},
    {"cluster config set", "", "config set broker all KEY=VALUE"},
    {"cluster maintenance", "", "cluster"},
    {"cluster maintenance enable", "", "cluster drain NODE"},
    {"cluster partitions", "", "topic describe TOPIC"},
    {"cluster partitions balance", "", "cluster rebalance"},
    {"cluster partitions move-status", "", "cluster moves"},
    {"cluster partitions move-cancel", "", "cluster moves --cancel"},
    {"cluster quotas", "", "quota list"},
    {"cluster quotas alter", "", "quota set --user NAME produce=10MB"},
    {"cluster self-test", "", "bench produce"},
    {"cluster txn", "", "txn list"},
    {"cluster txn describe", "", "txn describe ID"},
    {"cluster txn describe-producers", "", "txn describe --topic TOPIC"},
    {"acl create", "", "acl allow|deny USER OPERATION topic:TOPIC"},
    {"acl delete", "", "acl remove USER OPERATION topic:TOPIC --allow|--deny"},
    {"acl user", "", "user list"},
    {"acl user create", "", "user set USER"},
    {"acl user delete", "", "user delete USER"},
    {"security acl", "", "acl list"},
    {"security acl create", "", "acl allow|deny USER OPERATION topic:TOPIC"},
    {"security acl delete", "", "acl remove USER OPERATION topic:TOPIC --allow|--deny"},
    {"security user", "", "user list"},
    {"security user create", "", "user set USER"},
    {"security user update", "", "user set USER"},
    {"security user delete", "", "user delete USER"},
    {"redpanda start", "", "start"},
    {"redpanda check", "", "check FILE"},
    {"redpanda admin brokers list", "", "cluster"},
    {"redpanda admin brokers decommission", "", "cluster remove NODE"},
    {"container start", "", "start --cluster 3"},
    {"generate shell-completion", "", "completion bash"},
    {"profile", "", "cluster --profile NAME"},
    {"shadow", "", "link list"},
    {"", "--brokers", "--bootstrap HOST:PORT"},
    {"", "-X", "--command-config FILE"},
    {"", "-X tls.enabled=", "--tls"},
    {"", "-X user=", "--sasl-user USER"},
    {"", "-X pass=", "--sasl-user USER --sasl-password-file FILE"},
    {"", "-X brokers=", "--bootstrap HOST:PORT"},
    {"", "--user", "--sasl-user USER"},
    {"", "--password", "--sasl-user USER --sasl-password-file FILE"},
    {"", "--tls-enabled", "--tls"},
    {"", "--tls-truststore", "--tls-ca FILE"},
    {"topic list", "--format", "--json"},
    {"topic describe", "--format", "--json"},
    {"group list", "--format", "--json"},
    {"consume", "--offset", "--from POSITION"},
    {"consume", "-o", "--from POSITION"},
    {"consume", "--num", "--count N"},
    {"consume", "--partitions", "--partition N"},
    {"consume", "--read-committed", "--isolation read_committed"},
    {"produce", "--compression", "--codec zstd"},
    {"produce", "--tombstone", "--null"},
    {"produce", "-Z", "--null"},
    {"topic create", "--replicas", "--replication-factor N"},
    {"topic create", "--topic-config", "--config KEY=VALUE"},
    {"topic create", "--dry", "--dry-run"},
    {"topic list", "-i", "--internal"},
    {"topic describe", "--print-partitions", "--offsets"},
    {"topic describe", "-p", "--offsets"},
    {"topic describe", "--print-all", "--offsets"},
    {"topic describe", "-a", "--offsets"},
    {"group list", "--states", "--state stable"},
};

}  // namespace

std::optional<std::string> rpk_hint(std::span<const std::string> words, const Place& place) {
  std::string line;
  for (const std::string& word : words) line += word + " ";
  const std::string unknown = place.stranger.substr(0, place.stranger.find('='));
  std::optional<std::string> hint;
  for (const RpkSpelling& row : kRpkSpellings) {
    if (!row.command.empty() && !line.starts_with(std::string(row.command) + " ")) continue;
    if (row.flag.empty()) {
      hint = fmt::format("`{}` is a command of rpk; try `moldau {}`", row.command, row.ours);
    } else if (row.flag.substr(0, row.flag.find(' ')) == unknown && line.contains(row.flag)) {
      const std::string option(row.ours.substr(0, row.ours.find(' ')));
      if (place.command->get_parent() != nullptr && find_option(*place.command, option) == nullptr)
        continue;
      hint = fmt::format("{} is a flag of rpk; try `{}` after the command", row.flag, row.ours);
    }
  }
  return hint;
}

}  // namespace moldau::cmd
