// SettingsAdmin reads and changes what a cluster keeps beside records: settings of topics, brokers,
// groups and client metrics, and quotas. A broker's own settings are that broker's to tell and to
// change; everything else goes to any broker, which passes changes on to the controller. Messages
// are whole sentences for people. One loop. Holds nothing but the Cluster, which outlives it.
// Source: KIP-226, KIP-339, KIP-546, KIP-1142.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/task.h"
#include "wire/alter_client_quotas_request.h"
#include "wire/describe_client_quotas_response.h"
#include "wire/describe_configs_response.h"

namespace moldau::client {

struct SettingChange {
  // The numbers are those of IncrementalAlterConfigs (frozen).
  enum class Edit : std::int8_t { kReplace = 0, kAppend = 2, kSubtract = 3 };

  std::string name;
  std::optional<std::string> value;  // nothing: what holds without it
  wire::UnknownTags tags{};
  Edit edit = Edit::kReplace;  // what the value does to a list
};

struct SettingsDescription {
  std::string name;
  ClientResult<wire::DescribeConfigsResponse::DescribeConfigsResult> settings;
};

class SettingsAdmin {
 public:
  using Settings = wire::DescribeConfigsResponse::DescribeConfigsResult;
  using Quota = wire::DescribeClientQuotasResponse::EntryData;
  using QuotaChange = wire::AlterClientQuotasRequest::EntryData;

  explicit SettingsAdmin(Cluster& cluster) : cluster_(&cluster) {}

  // One result a name, in any order. The broker "" is what holds for all brokers. Brokers are asked
  // at the same time: one that is away keeps nobody waiting for the others.
  rt::Task<std::vector<SettingsDescription>> describe(ConfigResource kind,
                                                      std::vector<std::string> names);
  rt::Task<ClientResult<Settings>> describe_one(ConfigResource kind, std::string name);
  // All changes or none; with `validate_only` it is only said whether they would be taken.
  rt::Task<ClientResult<void>> change(ConfigResource kind, std::string name,
                                      std::vector<SettingChange> changes,
                                      bool validate_only = false);
  // Names of the groups or client metrics that have settings, or of any other kind. Empty when the
  // cluster is too old to say.
  rt::Task<ClientResult<std::vector<std::string>>> names(ConfigResource kind);

  // All that are set.
  rt::Task<ClientResult<std::vector<Quota>>> quotas();
  rt::Task<ClientResult<void>> change_quota(QuotaChange change, bool validate_only = false);

 private:
  // In one request.
  rt::Task<std::vector<SettingsDescription>> describe_together(ConfigResource kind,
                                                               std::vector<std::string> names);
  // To the broker whose settings these are, else to any.
  template <class Response, class Request>
  rt::Task<ClientResult<Response>> ask(ConfigResource kind, std::string name, Request request);

  Cluster* cluster_;
};

// "topic orders", "broker 1", "all brokers", ...
[[nodiscard]] std::string resource_text(ConfigResource kind, const std::string& name);
// The first failure and how many there are; empty without one.
[[nodiscard]] std::string failures_text(const std::vector<SettingsDescription>& all);

}  // namespace moldau::client
