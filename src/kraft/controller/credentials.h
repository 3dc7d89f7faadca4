// What the controller's decisions about SCRAM credentials and delegation tokens take and keep.
// Pure; one owner.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "wire/alter_user_scram_credentials_request.h"
#include "wire/alter_user_scram_credentials_response.h"
#include "wire/create_delegation_token_request.h"
#include "wire/create_delegation_token_response.h"
#include "wire/expire_delegation_token_request.h"
#include "wire/expire_delegation_token_response.h"
#include "wire/renew_delegation_token_request.h"
#include "wire/renew_delegation_token_response.h"

namespace moldau::controller {

inline constexpr std::size_t kScramCredentialsMax = 200'000;
// Of a user's name, and of a salt.
inline constexpr std::size_t kScramFieldBytesMax = 1'024;
// Every user may create tokens.
inline constexpr std::size_t kTokensMax = 20'000;
// Tokens take one part in so many of moldau.metadata.bytes. One owner has as small a part of the
// tokens' number and of their bytes.
inline constexpr std::int64_t kTokenParts = 4;
// Of the owner, the requester and the renewers of one token together.
inline constexpr std::size_t kTokenNamesBytesMax = 4'096;

// A request whose outcome depends on who sent it.
template <class Request>
struct SentBy : Request {
  std::string principal;  // "User:alice"
  bool by_plain = false;  // how it has logged in
};

// A request names a token by its HMAC, which no record holds. These are the digests of the HMACs
// that were computed so far, by token id.
using TokenDigests = std::map<std::string, std::string>;

}  // namespace moldau::controller
