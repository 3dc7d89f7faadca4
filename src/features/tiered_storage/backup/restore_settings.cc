// Restores the settings of brokers and groups, and links. What this cluster has set itself stays.
#include <map>

#include "apis/forward.h"
#include "backup/backup_file.h"
#include "backup/restore.h"
#include "backup/tiered.h"
#include "config/link_settings.h"
#include "config/tier_settings.h"
#include "metadata/letter_authors.h"
#include "metadata/reserved_topics.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"
#include "wire/link_commands.h"

namespace moldau::backup {
namespace {

using Change = wire::ChangeLinksRequest::Change;
using Resource = wire::TierBackup::Resource;
using metadata::ResourceType;

// In the caller's name: a broker may lack the right, and the audit trail shall name the caller.
rt::Task<Outcome<void>> set_setting(Job* job, const Resource* resource,
                                    wire::TierBackup::Setting setting, std::string author) {
  wire::IncrementalAlterConfigsRequest request;
  request.resources.push_back({.resource_type = resource->type,
                               .resource_name = resource->name,
                               .configs = {{.name = setting.name, .value = setting.value}}});
  request.resources[0].configs[0].unknown_tags = metadata::letter_author_tags(author);
  broker::RequestContext context = job->caller();
  context.api_key = request.kApiKey;
  context.api_version = request.kStableVersion;
  const auto frame =
      wire::request_frame(request, context.api_version, context.correlation_id, context.client_id);
  if (!frame) co_return std::unexpected("it is too long");
  const auto answer = co_await broker::ask_controller(job->node()->shard(0), context,
                                                      frame->flatten().slice(sizeof(std::int32_t)),
                                                      job->loop().now() + job->patience());
  if (!answer) co_return std::unexpected("no controller has confirmed it");
  wire::Reader in(*answer);
  wire::IncrementalAlterConfigsResponse response;
  if (!wire::decode_response_header(context.api_key, context.api_version, in) ||
      !decode(response, context.api_version, in) || response.responses.size() != 1) {
    co_return std::unexpected("the controller's response is malformed");
  }
  const auto& result = response.responses.front();
  if (result.error_code == wire::ErrorCode::kNone) co_return Outcome<void>();
  co_return std::unexpected(result.error_message.value_or(wire::to_string(result.error_code)));
}

std::string resource_text(const Resource& resource) {
  switch (static_cast<ResourceType>(resource.type)) {
    case ResourceType::kBroker:
      return resource.name.empty() ? "all brokers" : "broker " + resource.name;
    case ResourceType::kGroup:
      return "group " + resource.name;
    case ResourceType::kClientMetrics:
      return "client metrics " + resource.name;
    default:
      return "";
  }
}

// Those of an earlier run count too: that run has set the settings before it created them.
bool has_own_topics(const metadata::Image& image) {
  for (const auto& [name, id] : image.topic_names()) {
    if (!metadata::is_clusters_own(name)) return true;
  }
  return false;
}

rt::Task<> restore_resource(Job* job, const Resource* resource, bool has_topics,
                            config::Values authors) {
  const std::string of = " of " + resource_text(*resource);
  const auto type = static_cast<ResourceType>(resource->type);
  for (const std::string& name : resource->left_out) {
    job->remark(word::kNotRestored, name + of, "a backup holds no passwords; set it again");
  }
  for (const auto& saved : resource->settings) {
    auto setting = saved;
    if (setting.name == config::kTierIdKey || job->stopped()) continue;
    const broker::ImagePtr image = job->node()->image();
    if (type == ResourceType::kBroker && resource->name.empty()) {
      setting.value = value_for_all_brokers(saved.name, saved.value, *image);
    }
    const config::Values& here = image->configs(type, resource->name);
    const auto present = here.find(setting.name);
    if (present != here.end() && present->second == setting.value) {
      job->count("settings");
      continue;
    }
    std::string why = present != here.end() ? "this cluster has its own value" : "";
    if (why.empty() && type == ResourceType::kBroker) {
      why = resource->name.empty()
                ? why_not_for_all_brokers(setting.name, setting.value, *image, has_topics)
                : "it is about a broker of the old cluster";
    }
    const std::string subject = setting.name + "=" + setting.value + of;
    if (!why.empty()) {
      job->remark(word::kNotRestored, subject, why);
    } else if (auto set = co_await set_setting(job, resource, setting, authors[setting.name]);
               set) {
      job->count("settings");
      if (setting.value == saved.value) continue;
      job->remark(word::kChanged, subject,
                  "it was " + saved.value + ", which is more than this cluster can meet");
    } else {
      job->alarm(word::kNotRestored, subject, set.error());
    }
  }
}

}  // namespace

rt::Task<> restore_settings(Job* job, const wire::TierBackup* backup) {
  job->begin_phase("restoring settings");
  job->count("settings", 0);
  const bool has_topics = has_own_topics(*job->node()->image());
  std::map<std::string, config::Values> authors;
  for (const Resource& resource : backup->resources) {
    if (resource.type != metadata::kLetterAuthorsResourceType) continue;
    authors[resource.name] = values_of(resource.settings);
  }
  for (const Resource& resource : backup->resources) {
    if (resource_text(resource).empty()) continue;
    co_await restore_resource(job, &resource, has_topics, authors[resource.name]);
  }
  co_await broker::catch_up(job->node());
}

rt::Task<> restore_links(Job* job, const wire::TierBackup* backup) {
  namespace names = wire::link_setting;
  job->begin_phase("restoring links");
  job->count("links", 0);
  for (const Resource& link : backup->resources) {
    if (link.type != config::kLinkResourceType || job->stopped()) continue;
    const std::string subject = "link " + link.name;
    config::Values settings = values_of(link.settings);
    const auto id_here = [&] {
      return std::string(config::text_at(
          job->node()->image()->configs(static_cast<ResourceType>(link.type), link.name),
          names::kId));
    };
    std::string problem = "this cluster already has a link of that name";
    if (id_here().empty()) {
      settings[std::string(names::kPaused)] = "true";
      Change change{.of_link = true, .name = link.name};
      change.expected.push_back({.name = std::string(names::kId), .value = std::nullopt});
      for (const auto& [name, value] : settings)
        change.settings.push_back({.name = name, .value = value});
      problem = (co_await change_cluster(job, std::vector(1, change))).front().error_message;
    }
    if (id_here() != config::text_at(settings, names::kId)) {
      job->alarm(word::kNotRestored, subject, problem);
      continue;
    }
    job->count("links");
    job->remark(word::kChanged, subject,
                link.left_out.empty()
                    ? "it came back paused; moldau link resume starts it"
                    : "it came back paused, and without its credentials; give them with moldau "
                      "link alter, then run moldau link resume");
  }
}

}  // namespace moldau::backup
