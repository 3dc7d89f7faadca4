// Fetches a key set or a token from an identity provider, or reads it from a file. One connection
// for each request. Only a GET follows redirects: a POST carries the client's secret. Any loop.
#pragma once

#include <expected>
#include <string>

#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "security/identity_provider.h"

namespace moldau::client {

// The body of the response, or the content of the file. The error is a clause without secrets,
// for security::may_be_temporary() to judge.
rt::Task<std::expected<std::string, std::string>> fetch_from_provider(
    rt::Loop* loop, security::ProviderRequest request, rt::StopToken token);

}  // namespace moldau::client
