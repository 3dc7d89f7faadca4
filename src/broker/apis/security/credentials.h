// The handlers of the SASL APIs outside a login, of AlterUserScramCredentials and of delegation
// tokens. They run on the loop of the connection.
#pragma once

#include "apis/api.h"

namespace moldau::broker {

rt::Task<Answer> serve_sasl_handshake(ApiContext& shard, Request request);
rt::Task<Answer> serve_sasl_authenticate(ApiContext& shard, Request request);

// On both kinds of listener: a broker forwards, and a controller decides.
rt::Task<Answer> serve_alter_scram_credentials(ApiContext& shard, Request request);
rt::Task<Answer> serve_create_token(ApiContext& shard, Request request);
rt::Task<Answer> serve_renew_token(ApiContext& shard, Request request);
rt::Task<Answer> serve_expire_token(ApiContext& shard, Request request);

rt::Task<Answer> serve_describe_tokens(ApiContext& shard, Request request);

}  // namespace moldau::broker
