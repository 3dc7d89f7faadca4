// DescribeUserScramCredentials: which users have credentials in the metadata, never what they are.
// kafka-configs asks for them whenever it describes a user. Messages as in ScramImage.java (4.4).
#include <algorithm>
#include <map>
#include <string>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "server/logins.h"
#include "wire/plain_users.h"

namespace moldau::broker {

rt::Task<wire::DescribeUserScramCredentialsResponse> handle_describe_scram_credentials(
    ApiContext& shard, RequestContext context, wire::DescribeUserScramCredentialsRequest request) {
  using Response = wire::DescribeUserScramCredentialsResponse;
  Response response;
  if (!shard.authorizer().authorize(context, Operation::kDescribe, ResourceType::kCluster,
                                    kClusterResource)) {
    response.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
    response.error_message = std::nullopt;
    response.results.resize(request.users ? request.users->size() : 0);
    for (auto& result : response.results) result.error_code = response.error_code;
    co_return response;
  }
  if (std::ranges::count(request.unknown_tags, wire::kPlainUsersTag, &wire::UnknownTag::tag) > 0) {
    response.unknown_tags.push_back(
        {.tag = wire::kPlainUsersTag,
         .bytes = wire::plain_users_field(shard.logins().plain_users())});
  }
  const ImagePtr image = shard.image();
  std::map<std::string, std::vector<Response::CredentialInfo>> known;
  for (const auto& [key, credential] : image->scram()) {
    known[key.user].push_back(
        {.mechanism = key.mechanism, .iterations = credential.iterations, .unknown_tags = {}});
  }
  std::map<std::string, int> asked;
  if (request.users) {
    for (const auto& user : *request.users) ++asked[user.name];
  }
  if (asked.empty()) {
    for (const auto& [user, infos] : known) asked[user] = 1;
  }
  for (const auto& [user, times] : asked) {
    auto& result = response.results.emplace_back();
    result.user = user;
    const auto found = known.find(user);
    if (times > 1) {
      result.error_code = wire::ErrorCode::kDuplicateResource;
      result.error_message =
          "Cannot describe SCRAM credentials for the same user twice in a single request: " + user;
    } else if (found == known.end()) {
      result.error_code = wire::ErrorCode::kResourceNotFound;
      result.error_message = "Attempt to describe a user credential that does not exist: " + user;
    } else {
      result.credential_infos = found->second;
    }
  }
  co_return response;
}

}  // namespace moldau::broker
