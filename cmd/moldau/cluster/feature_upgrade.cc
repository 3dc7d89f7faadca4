// Reads NAME=LEVEL or a release, and asks the controller for all levels in one UpdateFeatures.
#include "cmd/moldau/cluster/feature_upgrade.h"

#include <algorithm>
#include <iostream>
#include <memory>
#include <optional>

#include "base/number_text.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "metadata/metadata_version.h"
#include "survey/cluster_facts.h"
#include "wire/known_phrases.h"
#include "wire/update_features_request.h"
#include "wire/update_features_response.h"

namespace moldau::cmd {
namespace {

struct FeatureUpgradeOptions {
  ClientOptions client;
  std::vector<std::string> levels;
  std::string release;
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
  if (const auto number = base::parse_integer<std::int16_t>(level)) {
    wanted.max_version_level = *number;
    return wanted;
  }
  const auto release = metadata::MetadataVersion::from_name(level);
  if (!release || wanted.feature != metadata::kMetadataVersionFeature) return std::nullopt;
  wanted.max_version_level = release->level();
  return wanted;
}

// Those of a new cluster of that release that are above the cluster's. kraft.version is not among
// them: it needs other settings on every node.
std::vector<WantedLevel> levels_up_to(metadata::MetadataVersion release,
                                      const std::vector<client::FeatureLevel>& in_force) {
  std::vector<metadata::FeatureLevel> levels = metadata::default_levels(release);
  levels.insert(levels.begin(), {metadata::kMetadataVersionFeature, release.level()});
  std::vector<WantedLevel> wanted;
  for (const auto& [name, level] : levels) {
    const auto now = std::ranges::find(in_force, name, &client::FeatureLevel::name);
    if (now != in_force.end() && now->finalized >= level) continue;
    WantedLevel& one = wanted.emplace_back();
    one.feature = name;
    one.max_version_level = level;
  }
  return wanted;
}

// The error is the exit code.
rt::Task<std::expected<std::vector<WantedLevel>, int>> wanted_levels(
    client::Cluster* cluster, const FeatureUpgradeOptions* options) {
  if (!options->release.empty()) {
    const auto release = metadata::MetadataVersion::from_name(options->release);
    if (!release) {
      print_error("--release-version " + options->release +
                  ": name a release of Apache Kafka from 3.3 to 4.4");
      co_return std::unexpected(kExitUsage);
    }
    const auto in_force = co_await client::Admin(*cluster).features();
    if (!in_force) co_return std::unexpected(failed(in_force.error()));
    co_return levels_up_to(*release, *in_force);
  }
  if (options->levels.empty()) {
    print_error("give NAME=LEVEL or --release-version; `moldau cluster features` lists the levels");
    co_return std::unexpected(kExitUsage);
  }
  std::vector<WantedLevel> levels;
  for (const std::string& text : options->levels) {
    auto wanted = wanted_level(text);
    if (!wanted) {
      print_error(text + " is not NAME=LEVEL; `moldau cluster features` lists names and levels");
      co_return std::unexpected(kExitUsage);
    }
    if (options->downgrade) wanted->upgrade_type = kSafeDowngrade;
    levels.push_back(std::move(*wanted));
  }
  co_return levels;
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
  if (options.client.json) {
    print_json(documents);
  } else if (levels.empty()) {
    std::cout << "The cluster has the levels of " << escaped(options.release) << " already.\n";
  }
}

// The error of a safe downgrade ends with what an unsafe one deletes.
rt::Task<> print_losses(client::Cluster* cluster, wire::UpdateFeaturesRequest safe) {
  safe.validate_only = true;
  const auto response =
      co_await cluster->call_any<wire::UpdateFeaturesResponse>(safe, cluster->default_deadline());
  const std::string error = response ? response->error_message.value_or("") : "";
  const std::size_t list = error.find(wire::kDowngradeDeletes);
  if (list != std::string::npos)
    std::cerr << "The downgrade " << escaped(error.substr(list)) << "\n";
}

rt::Task<int> change_features(client::Cluster* cluster, const FeatureUpgradeOptions* options) {
  wire::UpdateFeaturesRequest request;
  request.validate_only = options->dry_run;
  auto levels = co_await wanted_levels(cluster, options);
  if (!levels) co_return levels.error();
  request.feature_updates = std::move(*levels);
  if (request.feature_updates.empty()) {
    tell_levels({}, *options);
    co_return kExitDone;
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
    const std::string why = response->error_message.value_or("");
    if (!options->release.empty() &&
        (why.contains(wire::kOnlySupports) || why.contains(wire::kSupportThis))) {
      std::cerr
          << "No level was changed. Upgrade that node first, or remove it from the cluster.\n";
    }
    co_return kExitFailed;
  }
  tell_levels(request.feature_updates, *options);
  co_return kExitDone;
}

CLI::Option* add_level_options(CLI::App& command, FeatureUpgradeOptions& options) {
  command.add_flag("--dry-run", options.dry_run, "Validate the change without making it");
  return command.add_option("levels", options.levels, "Features and their new levels")
      ->type_name("NAME=LEVEL");
}

}  // namespace

void add_feature_upgrade(CLI::App& features, Action& action) {
  const auto up = std::make_shared<FeatureUpgradeOptions>();
  CLI::App* upgrade = add_client_command(
      features, "upgrade", "Raise feature levels; earlier versions may not start afterwards", up,
      &change_features, action);
  CLI::Option* levels = add_level_options(*upgrade, *up);
  upgrade
      ->add_option("--release-version", up->release,
                   "Raise all levels to those of a new cluster of this Kafka release")
      ->type_name("RELEASE")
      ->excludes(levels);
  upgrade->footer(
      "Examples:\n"
      "  moldau cluster features upgrade --release-version 4.4 --dry-run\n"
      "  moldau cluster features upgrade group.version=1 transaction.version=2");

  const auto down = std::make_shared<FeatureUpgradeOptions>();
  down->downgrade = true;
  CLI::App* downgrade = add_client_command(features, "downgrade",
                                           "Lower feature levels, or list what that would delete",
                                           down, &change_features, action);
  add_level_options(*downgrade, *down)->required();
  downgrade->add_flag("--unsafe", down->unsafe, "Delete what the lower level cannot hold");
  downgrade->footer("Example:\n  moldau cluster features downgrade moldau.version=0");
}

}  // namespace moldau::cmd
