// KeySet holds the keys that sign bearer tokens, from a file or an identity provider. Every
// well-formed set replaces the one before, even if it has no key. Any loop.
#pragma once

#include <expected>
#include <string>

#include "rt/credential.h"
#include "security/jwt.h"
#include "server/login_settings.h"

namespace moldau::broker {

// The body of a response or the content of a file; else a sentence.
using FetchFromProvider = rt::Task<std::expected<std::string, std::string>> (*)(
    rt::Loop* loop, security::ProviderRequest request, rt::StopToken token);

using KeySet = rt::Credential<security::SigningKeys>;

[[nodiscard]] KeySet hold_key_set(const std::string& listener, const KeySetSettings& settings,
                                  FetchFromProvider fetch);
// For the start. It fails if the settings are wrong: a file has no key, or the provider rejects the
// request or serves something else. A provider that is down is no error: the set then reports it.
rt::Task<std::expected<void, std::string>> load_key_set(rt::Loop* loop, KeySet set,
                                                        KeySetSettings settings,
                                                        rt::StopToken token);

}  // namespace moldau::broker
