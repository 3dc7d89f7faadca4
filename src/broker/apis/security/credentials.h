// The handlers of the SASL APIs outside a login, and of delegation tokens. They run on the loop of
// the connection.
#pragma once

#include "apis/api.h"

namespace moldau::broker {

// SaslHandshake or SaslAuthenticate.
template <class Message, class Response>
rt::Task<Answer> refuse_outside_login(ApiContext* shard, Request request);

// Creates, renews or expires a token. A broker forwards the request, and a controller decides.
template <class Message>
rt::Task<Answer> serve_token_change(ApiContext* shard, Request request);

rt::Task<Answer> serve_describe_tokens(ApiContext* shard, Request request);

}  // namespace moldau::broker
