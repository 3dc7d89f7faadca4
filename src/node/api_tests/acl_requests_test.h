// Sends requests as a given user, for the tests of ACLs, the audit trail and HTTP logins. The nodes
// and all other requests use User:ANONYMOUS, which is a super user.
#pragma once

#include "node/api_tests/node_test.h"
#include "wire/create_acls_request.h"

namespace moldau::broker::testing {

struct Asker {
  std::string user;
  std::string host = "10.0.0.1";
};

inline std::map<std::string, std::string> with_authorizer(std::map<std::string, std::string> more) {
  more.emplace("authorizer.class.name", config::kStandardAuthorizer);
  more.emplace("super.users", "User:ANONYMOUS");
  return more;
}

inline wire::CreateAclsRequest allowing(const std::string& user, metadata::AclOperation operation,
                                        const std::string& topic, const std::string& host = "*") {
  wire::CreateAclsRequest request;
  auto& creation = request.creations.emplace_back();
  creation.resource_type = static_cast<std::int8_t>(metadata::AclResource::kTopic);
  creation.resource_name = topic;
  creation.principal = "User:" + user;
  creation.host = host;
  creation.operation = static_cast<std::int8_t>(operation);
  creation.permission_type = static_cast<std::int8_t>(metadata::AclPermission::kAllow);
  return request;
}

// Has the broker serve `message` as if `asker` had sent it. It runs on loop 0.
template <class Message>
rt::Task<Answer> serve_as(Broker* broker, const ListenerInfo* listener, Asker asker,
                          Message message, std::int16_t version) {
  Request request;
  RequestContext& context = request.context;
  context.listener = listener;
  context.principal.name = asker.user;
  context.peer.host = asker.host;
  context.client_id = "test";
  context.api_key = Message::kApiKey;
  context.api_version = version;
  request.frame = wire::request_frame(message, version, context.correlation_id, context.client_id)
                      ->flatten()
                      .slice(sizeof(std::int32_t));
  wire::Reader in(request.frame);
  wire::RequestHeader header;
  EXPECT_TRUE(wire::decode_request_header(header, in).has_value());
  request.body_from = in.position();
  co_return co_await broker->shard(0).serve_request(std::move(request));
}

template <class Message>
struct ResponseTo {
  using Type = ResponseOf<Message>;
};
template <>
struct ResponseTo<wire::ProduceRequest> {
  using Type = wire::ProduceResponse;
};
template <>
struct ResponseTo<wire::FetchRequest> {
  using Type = wire::FetchResponse;
};

template <class Message>
auto ask_as(TestNode& node, const Asker& asker, const Message& message, std::int16_t version) {
  const Answer answer = node.run(
      serve_as(node.broker.get(), node.broker->listener("PLAINTEXT"), asker, message, version));
  typename ResponseTo<Message>::Type response;
  wire::Reader in(answer.frame.value_or(base::ByteChain()).flatten());
  EXPECT_TRUE(wire::decode_response_header(Message::kApiKey, version, in).has_value());
  EXPECT_TRUE(decode(response, version, in).has_value());
  return response;
}

}  // namespace moldau::broker::testing
