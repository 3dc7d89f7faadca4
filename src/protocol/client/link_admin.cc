// The requests about links, and their errors as sentences.
#include "client/link_admin.h"

#include <utility>

#include "wire/describe_links_request.h"
#include "wire/describe_residency_request.h"

namespace moldau::client {
namespace {

// `right`: on the cluster.
template <class Response, class Request>
rt::Task<ClientResult<Response>> ask_about_links(Cluster* cluster, Request request,
                                                 std::string right) {
  auto response =
      co_await cluster->call_any<Response>(std::move(request), cluster->default_deadline());
  if (!response && response.error().kind == ClientErrorKind::kUnsupported) {
    co_return fail(ClientErrorKind::kUnsupported,
                   "this cluster has no links: it is not Moldau. Give the command to the cluster "
                   "that receives the records, with --bootstrap");
  }
  if (!response || response->error_code == wire::ErrorCode::kNone) co_return response;
  std::string message = wire::to_string(response->error_code);
  if (response->error_code == wire::ErrorCode::kClusterAuthorizationFailed) {
    message += "; this needs the permission " + right + " on the cluster";
  }
  if constexpr (requires { response->error_message; }) {
    if (!response->error_message.empty()) message = response->error_message;
  }
  co_return fail(response->error_code, std::move(message));
}

}  // namespace

rt::Task<ClientResult<std::vector<base::TopicName>>> manage_link(Cluster* cluster,
                                                                 wire::ManageLinkRequest request) {
  auto response = CO_TRY(co_await command_link(cluster, std::move(request)));
  co_return std::move(response.topics);
}

rt::Task<ClientResult<wire::ManageLinkResponse>> command_link(Cluster* cluster,
                                                              wire::ManageLinkRequest request) {
  co_return co_await ask_about_links<wire::ManageLinkResponse>(cluster, std::move(request),
                                                               "Alter");
}

wire::ManageLinkRequest link_request(wire::LinkCommand command, std::string name,
                                     std::vector<base::TopicName> topics) {
  wire::ManageLinkRequest request;
  request.command = std::to_underlying(command);
  request.name = std::move(name);
  request.topics = std::move(topics);
  return request;
}

rt::Task<ClientResult<wire::DescribeLinksResponse>> describe_links(Cluster* cluster,
                                                                   std::string name,
                                                                   bool ask_source) {
  wire::DescribeLinksRequest request;
  request.name = std::move(name);
  request.ask_source = ask_source;
  co_return co_await ask_about_links<wire::DescribeLinksResponse>(cluster, std::move(request),
                                                                  "Describe");
}

rt::Task<ClientResult<wire::DescribeLinksResponse::Link>> describe_one_link(Cluster* cluster,
                                                                            std::string name,
                                                                            bool ask_source) {
  auto told = CO_TRY(co_await describe_links(cluster, std::move(name), ask_source));
  if (told.links.size() != 1) co_return fail(ClientErrorKind::kUsage, "name a link");
  co_return std::move(told.links.front());
}

rt::Task<ClientResult<wire::ReadSourceResponse>> read_source(Cluster* cluster,
                                                             wire::ReadSourceRequest request) {
  co_return co_await ask_about_links<wire::ReadSourceResponse>(cluster, std::move(request),
                                                               "Alter");
}

rt::Task<ClientResult<wire::DescribeResidencyResponse>> describe_residency(Cluster* cluster,
                                                                           bool all_topics) {
  wire::DescribeResidencyRequest request;
  request.all_topics = all_topics;
  co_return co_await ask_about_links<wire::DescribeResidencyResponse>(cluster, std::move(request),
                                                                      "Describe");
}

}  // namespace moldau::client
