// Reads NAME=LEVEL, and asks the controller for all levels in one UpdateFeatures.
#include "cmd/moldau/cluster/feature_upgrade.h"

#include <charconv>
#include <iostream>
#include <memory>
#include <optional>

#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "metadata/metadata_version.h"
#include "survey/cluster_facts.h"
#include "wire/update_features_request.h"
#include "wire/update_features_response.h"

namespace moldau::cmd {
namespace {

struct FeatureUpgradeOptions {
  ClientOptions client;
  std::vector<std::string> levels;
  bool dry_run = false;
  bool downgrade = false;
  bool unsafe = false;
};

// Values of UpgradeType.
constexpr std::int8_t kSafeDowngrade = 2;
constexpr std::int8_t kUnsafeDowngrade = 3;

using WantedLevel = wire::UpdateFeaturesRequest::FeatureUpdateKey;

std::optional<WantedLevel> wanted_level(std::string_view text) {
  const std::size_t sign = text.find('=');
  if (sign == 0 || sign == std::string_view::npos) return std::nullopt;
  WantedLevel wanted;
  wanted.feature = text.substr(0, sign);
  const std::string_view level = text.substr(sign + 1);
  const char* end = level.data() + level.size();
  const auto read = std::from_chars(level.data(), end, wanted.max_version_level);
  if (read.ec == std::errc() && read.ptr == end) return wanted;
  const auto release = metadata::MetadataVersion::from_name(level);
  if (!release || wanted.feature != metadata::kMetadataVersionFeature) return std::nullopt;
  wanted.max_version_level = release->level();
  return wanted;
}

void tell_levels(const std::vector<WantedLevel>& levels, const FeatureUpgradeOptions& options) {
  boost::json::array documents;
  const char* possible = options.downgrade ? " can be lowered to " : " can be raised to ";
  for (const WantedLevel& one : levels) {
    documents.push_back(boost::json::object{
        {"feature", one.feature}, {"level", one.max_version_level}, {"done", !options.dry_run}});
    if (options.client.json) continue;
    std::cout << escaped(one.feature) << (options.dry_run ? possible : " is now ")
              << survey::level_text(one.feature, one.max_version_level) << "\n";
  }
  if (options.client.json) print_json(documents);
}

// The error of a safe downgrade ends with what an unsafe one deletes.
rt::Task<> print_losses(client::Cluster* cluster, wire::UpdateFeaturesRequest safe) {
  safe.validate_only = true;
  const auto response =
      co_await cluster->call_any<wire::UpdateFeaturesResponse>(safe, cluster->default_deadline());
  const std::string error = response ? response->error_message.value_or("") : "";
  const std::size_t list = error.find("deletes: ");
  if (list != std::string::npos)
    std::cerr << "The downgrade " << escaped(error.substr(list)) << "\n";
}

rt::Task<int> change_features(client::Cluster* cluster, const FeatureUpgradeOptions* options) {
  wire::UpdateFeaturesRequest request;
  request.validate_only = options->dry_run;
  for (const std::string& text : options->levels) {
    auto wanted = wanted_level(text);
    if (!wanted) {
      print_error(text + " is not NAME=LEVEL; `moldau cluster features` lists names and levels");
      co_return kExitUsage;
    }
    if (options->downgrade) wanted->upgrade_type = kSafeDowngrade;
    request.feature_updates.push_back(std::move(*wanted));
  }
  if (options->unsafe) {
    co_await print_losses(cluster, request);
    for (WantedLevel& wanted : request.feature_updates) wanted.upgrade_type = kUnsafeDowngrade;
  }
  const auto response = co_await cluster->call_any<wire::UpdateFeaturesResponse>(
      request, cluster->default_deadline());
  if (!response) co_return failed(response.error());
  const auto is_refusal = [](const auto& said) {
    if (said.error_code == wire::ErrorCode::kNone) return false;
    print_error("the cluster refuses: " + said.error_message.value_or("") + " (" +
                wire::to_string(said.error_code) + ")");
    return true;
  };
  // Kafka before 4.0 responds for each feature.
  if (is_refusal(*response) || std::ranges::count_if(response->results, is_refusal) > 0) {
    co_return kExitFailed;
  }
  tell_levels(request.feature_updates, *options);
  co_return kExitDone;
}

[[clang::coro_wrapper]] rt::Task<int> change_features_task(client::Cluster& cluster,
                                                           const FeatureUpgradeOptions& options) {
  return change_features(&cluster, &options);
}

void add_level_options(CLI::App& command, FeatureUpgradeOptions& options) {
  command.add_option("levels", options.levels, "Features and their new levels")
      ->required()
      ->type_name("NAME=LEVEL");
  command.add_flag("--dry-run", options.dry_run, "Validate the change without making it");
}

}  // namespace

void add_feature_upgrade(CLI::App& features, Action& action) {
  const auto up = std::make_shared<FeatureUpgradeOptions>();
  CLI::App* upgrade = add_client_command(
      features, "upgrade", "Raise feature levels; earlier versions may not start afterwards", up,
      &change_features_task, action);
  add_level_options(*upgrade, *up);
  upgrade->footer(
      "Example:\n  moldau cluster features upgrade group.version=1 transaction.version=2");

  const auto down = std::make_shared<FeatureUpgradeOptions>();
  down->downgrade = true;
  CLI::App* downgrade = add_client_command(features, "downgrade",
                                           "Lower feature levels, or list what that would delete",
                                           down, &change_features_task, action);
  add_level_options(*downgrade, *down);
  downgrade->add_flag("--unsafe", down->unsafe, "Delete what the lower level cannot hold");
  downgrade->footer("Example:\n  moldau cluster features downgrade moldau.version=0");
}

}  // namespace moldau::cmd
