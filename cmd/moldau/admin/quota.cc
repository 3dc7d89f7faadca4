// moldau quota list|set|remove: what users, clients and addresses may take of each broker.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <iostream>
#include <memory>

#include <fmt/core.h>

#include "base/text.h"
#include "client/settings_admin.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "metadata/mismatch.h"
#include "survey/units.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;
using Quota = client::SettingsAdmin::Quota;
using QuotaChange = client::SettingsAdmin::QuotaChange;
using QuotaOperation = wire::AlterClientQuotasRequest::OpData;

struct QuotaKey {
  std::string_view name;
  std::string_view head;  // of its column
};
constexpr std::array<QuotaKey, 5> kQuotaKeys{
    {{.name = "producer_byte_rate", .head = ">PRODUCE/S"},
     {.name = "consumer_byte_rate", .head = ">CONSUME/S"},
     {.name = "request_percentage", .head = ">REQUEST %"},
     {.name = "controller_mutation_rate", .head = ">MUTATIONS/S"},
     {.name = "connection_creation_rate", .head = ">CONNECTIONS/S"}}};

// One kind of thing that has quotas, as the command line names it.
struct QuotaEntity {
  std::string name;
  bool any = false;  // what holds for those without quotas of their own
};

struct QuotaOptions {
  ClientOptions client;
  QuotaEntity user;
  QuotaEntity client_id;
  QuotaEntity ip;
  std::vector<std::string> items;
  bool literal = false;
  bool dry_run = false;
};

std::vector<wire::AlterClientQuotasRequest::EntityData> entity_of(const QuotaOptions& options) {
  std::vector<wire::AlterClientQuotasRequest::EntityData> entity;
  const auto add = [&](const char* type, const QuotaEntity& of) {
    if (of.any) entity.push_back({.entity_type = type, .entity_name = std::nullopt});
    if (!of.name.empty()) entity.push_back({.entity_type = type, .entity_name = of.name});
  };
  add("user", options.user);
  add("client-id", options.client_id);
  add("ip", options.ip);
  return entity;
}

// The name in a quota, "(any)" for the default one, empty when it is for something else.
std::string entity_name(const Quota& quota, std::string_view type) {
  for (const auto& part : quota.entity) {
    if (part.entity_type == type) return part.entity_name.value_or("(any)");
  }
  return "";
}

std::string quota_text(std::string_view key, double value) {
  const std::string number = fmt::format("{:.15g}", value);
  const std::string spoken = survey::spoken_value(key, number);
  return spoken.empty() ? number : spoken;
}

rt::Task<int> list_quotas(client::Cluster& cluster, const QuotaOptions& options) {
  auto quotas = co_await client::SettingsAdmin(cluster).quotas();
  if (!quotas) co_return failed(quotas.error());
  std::vector<std::string> heads{"USER", "CLIENT", "IP"};
  for (const QuotaKey& key : kQuotaKeys) heads.emplace_back(key.head);
  Table table(heads);
  json::array documents;
  for (const Quota& quota : *quotas) {
    std::vector<std::string> row{entity_name(quota, "user"), entity_name(quota, "client-id"),
                                 entity_name(quota, "ip")};
    json::object entity;
    for (const auto& part : quota.entity) {
      entity[part.entity_type] =
          part.entity_name ? json::value(*part.entity_name) : json::value(nullptr);
    }
    json::object limits;
    for (const auto& value : quota.values) limits[value.key] = value.value;
    for (const QuotaKey& key : kQuotaKeys) {
      const auto value = std::ranges::find(quota.values, key.name,
                                           &wire::DescribeClientQuotasResponse::ValueData::key);
      row.push_back(value == quota.values.end() ? "" : quota_text(key.name, value->value));
    }
    table.add(std::move(row));
    documents.push_back(json::object{{"entity", std::move(entity)}, {"quotas", std::move(limits)}});
  }
  if (options.client.json) {
    print_json(documents);
  } else if (quotas->empty()) {
    std::cout << "No quotas: `moldau quota set --user alice produce=10MB` sets one.\n";
  } else {
    table.print();
  }
  co_return kExitDone;
}

// A key by its beginning: "produce" is enough. Nothing when none or several begin so.
std::optional<std::string> quota_key(std::string_view text) {
  std::optional<std::string> found;
  for (const QuotaKey& key : kQuotaKeys) {
    if (text.empty() || !key.name.starts_with(text)) continue;
    if (found) return std::nullopt;
    found = key.name;
  }
  return found;
}

std::string quota_keys_text() { return base::join(kQuotaKeys, ", ", &QuotaKey::name); }

std::expected<QuotaOperation, std::string> parse_quota(const std::string& item, bool remove) {
  const std::size_t equals = remove ? item.size() : item.find('=');
  const auto key = quota_key(std::string_view(item).substr(0, equals));
  if (!key) return std::unexpected(item + ": the quotas are " + quota_keys_text());
  if (remove) return QuotaOperation{.key = *key, .remove = true};
  if (equals == std::string::npos) {
    return std::unexpected(item + ": write it as quota=value, for example produce=10MB");
  }
  const std::string number = survey::plain_value(*key, item.substr(equals + 1));
  double value = 0;
  const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), value);
  if (error != std::errc() || end != number.data() + number.size() || !(value > 0)) {
    return std::unexpected(item + ": not a number above 0; sizes may be 10MB or 512KiB");
  }
  return QuotaOperation{.key = *key, .value = value};
}

// The quotas that are set for exactly this entity.
rt::Task<client::ClientResult<std::vector<std::string>>> keys_of(client::Cluster& cluster,
                                                                 const QuotaChange& change) {
  std::vector<std::string> keys;
  for (const Quota& quota : CO_TRY(co_await client::SettingsAdmin(cluster).quotas())) {
    const bool same =
        quota.entity.size() == change.entity.size() &&
        std::ranges::all_of(change.entity, [&](const auto& wanted) {
          return std::ranges::any_of(quota.entity, [&](const auto& part) {
            return part.entity_type == wanted.entity_type && part.entity_name == wanted.entity_name;
          });
        });
    if (!same) continue;
    for (const auto& value : quota.values) keys.push_back(value.key);
  }
  co_return keys;
}

void report_quotas(const QuotaChange& change, const QuotaOptions& options) {
  json::array documents;
  for (const auto& operation : change.ops) {
    const json::value value = operation.remove ? nullptr : json::value(operation.value);
    documents.push_back(
        json::object{{"key", operation.key}, {"value", value}, {"done", !options.dry_run}});
    if (options.client.json) continue;
    std::cout << (options.dry_run ? "would " : "") << (operation.remove ? "remove " : "set ")
              << operation.key
              << (operation.remove ? "" : " = " + quota_text(operation.key, operation.value))
              << "\n";
  }
  if (options.client.json) {
    print_json(documents);
  } else if (change.ops.empty()) {
    std::cout << "there are no such quotas\n";
  }
}

rt::Task<int> change_quotas(client::Cluster& cluster, const QuotaOptions& options, bool remove) {
  QuotaChange change{.entity = entity_of(options)};
  const auto mismatch = metadata::quota_mismatch(metadata::quota_entity_of(change.entity));
  if (mismatch && !remove && (mismatch->certain || (!mismatch->plausible && !options.literal))) {
    print_error(mismatch->text() +
                (mismatch->certain ? "" : ". If that is the name, add --literal"));
    co_return kExitUsage;
  }
  std::vector<std::string> items = options.items;
  if (remove && items.empty()) {
    auto all = co_await keys_of(cluster, change);
    if (!all) co_return failed(all.error());
    items = std::move(*all);
  }
  for (const std::string& item : items) {
    auto operation = parse_quota(item, remove);
    if (!operation) {
      print_error(operation.error());
      co_return kExitUsage;
    }
    change.ops.push_back(std::move(*operation));
  }
  if (!change.ops.empty()) {
    const auto changed =
        co_await client::SettingsAdmin(cluster).change_quota(change, options.dry_run);
    if (!changed) co_return failed(changed.error());
  }
  report_quotas(change, options);
  if (mismatch && !remove) print_error("warning: " + mismatch->text());
  co_return kExitDone;
}

rt::Task<int> set_quotas(client::Cluster& cluster, const QuotaOptions& options) {
  co_return co_await change_quotas(cluster, options, false);
}
rt::Task<int> remove_quotas(client::Cluster& cluster, const QuotaOptions& options) {
  co_return co_await change_quotas(cluster, options, true);
}

void add_entity(CLI::App& command, QuotaOptions& options) {
  CLI::Option_group* whose = command.add_option_group("Whose");
  whose->add_option("--user,-u", options.user.name, "A user, on all connections together");
  whose->add_option("--client,-c", options.client_id.name, "A client id; of the user, with --user");
  whose->add_option("--ip", options.ip.name, "An address: connections only");
  whose->add_flag("--any-user", options.user.any, "Each user without quotas of their own");
  whose->add_flag("--any-client", options.client_id.any, "Each client id without quotas");
  whose->add_flag("--any-ip", options.ip.any, "Each address without quotas");
  whose->require_option(1, 2);
  command.add_flag("--dry-run", options.dry_run, "Only say whether it would work");
}

}  // namespace

void add_quota(CLI::App& app, Action& action) {
  CLI::App* quota =
      app.add_subcommand("quota", "Manage the per-broker quotas of users and clients");
  quota->require_subcommand(1);
  quota->footer(
      "Examples:\n"
      "  moldau quota list\n"
      "  moldau quota set --user alice produce=10MB consume=20MB\n"
      "  moldau quota set --any-client request=50\n"
      "  moldau quota remove --user alice");

  auto listed = std::make_shared<QuotaOptions>();
  CLI::App* command =
      add_client_command(*quota, "list", "Show all quotas", listed, &list_quotas, action);
  listed->client.add_watch_to(*command);
  command->footer("Example:\n  moldau quota list --json");

  auto set = std::make_shared<QuotaOptions>();
  command = add_client_command(*quota, "set", "Set quotas", set, &set_quotas, action);
  add_entity(*command, *set);
  command->add_flag("--literal", set->literal, "A star, a comma or a quote is part of the name");
  command->add_option("quota", set->items, quota_keys_text() + "; a prefix of the name is enough")
      ->type_name("QUOTA=VALUE")
      ->required();
  command->footer(
      "Examples:\n"
      "  moldau quota set --user alice produce=10MB consume=20MB\n"
      "  moldau quota set --user alice --client reports request=25");

  auto gone = std::make_shared<QuotaOptions>();
  command = add_client_command(*quota, "remove", "Remove quotas", gone, &remove_quotas, action);
  add_entity(*command, *gone);
  command->add_option("quota", gone->items, "Only these (default: all)");
  command->footer("Example:\n  moldau quota remove --user alice produce");
}

}  // namespace moldau::cmd
