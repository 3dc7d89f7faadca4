#include "security/identity_provider.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "security/sasl_text.h"

namespace moldau::security {
namespace {

constexpr std::string_view kNotHttp = "its response is not HTTP";

std::string percent_decoded(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::int64_t value =
        text.size() >= 3 && text[0] == '%' ? whole_number(text.substr(1, 2), 16).value_or(0) : 0;
    out += value > 0 ? static_cast<char>(value) : text.front();
    text.remove_prefix(value > 0 ? 3 : 1);
  }
  return out;
}

std::string host_and_port(const ProviderUrl& url) {
  const std::string host = url.host.contains(':') ? "[" + url.host + "]" : url.host;
  const bool usual = url.port == (url.scheme == ProviderUrl::Scheme::kHttps ? 443 : 80);
  return usual ? host : host + ":" + std::to_string(url.port);
}

// Nothing while the last chunk is missing.
std::expected<std::optional<std::string>, std::string_view> join_chunks(std::string_view rest) {
  std::string body;
  for (std::size_t end = rest.find("\r\n"); end != std::string_view::npos;
       end = rest.find("\r\n")) {
    const std::string_view line = rest.substr(0, end);
    const std::int64_t size =
        whole_number(without_blanks(line.substr(0, line.find(';'))), 16).value_or(-1);
    if (size < 0) return std::unexpected(kNotHttp);
    if (size == 0) return body;
    rest.remove_prefix(end + 2);
    const auto bytes = static_cast<std::size_t>(size);
    if (rest.size() < bytes + 2) break;
    body += rest.substr(0, bytes);
    rest.remove_prefix(bytes + 2);
  }
  return std::nullopt;
}

}  // namespace

std::string ProviderUrl::to_string() const {
  if (scheme == Scheme::kFile) return "file:" + path;
  return (scheme == Scheme::kHttps ? "https://" : "http://") + host_and_port(*this) +
         path.substr(0, path.find('?'));
}

std::optional<ProviderUrl> parse_provider_url(std::string_view text) {
  text = without_blanks(text);
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::string scheme = ascii_lower(text.substr(0, colon));
  std::string_view rest = text.substr(colon + 1);
  ProviderUrl url;
  if (scheme == "file") {
    if (rest.starts_with("//localhost/")) rest.remove_prefix(11);
    if (rest.starts_with("///")) rest.remove_prefix(2);
    if (rest.empty() || rest.starts_with("//")) return std::nullopt;
    url.path = percent_decoded(rest);
    return url;
  }
  const bool printable = std::ranges::all_of(rest, [](char c) { return c > ' ' && c <= '~'; });
  if ((scheme != "http" && scheme != "https") || !rest.starts_with("//") || !printable) {
    return std::nullopt;
  }
  url.scheme = scheme == "http" ? ProviderUrl::Scheme::kHttp : ProviderUrl::Scheme::kHttps;
  rest = rest.substr(2, rest.find('#') - 2);
  std::string_view host = rest.substr(0, rest.find_first_of("/?"));
  url.path = rest.substr(host.size());
  if (!url.path.starts_with('/')) url.path.insert(0, "/");
  std::int64_t port = scheme == "http" ? 80 : 443;
  if (const std::size_t last = host.rfind(':');
      last != std::string_view::npos && !host.ends_with(']')) {
    port = whole_number(host.substr(last + 1)).value_or(0);
    host = host.substr(0, last);
  }
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (host.empty() || host.contains('@') || port < 1 || port > 65'535) return std::nullopt;
  url.host = host;
  url.port = static_cast<std::uint16_t>(port);
  return url;
}

std::string ProviderRequest::to_http() const {
  std::string text = (form.empty() ? "GET " : "POST ") + url.path +
                     " HTTP/1.1\r\nHost: " + host_and_port(url) +
                     "\r\nUser-Agent: moldau\r\nAccept: application/json\r\nConnection: close\r\n";
  if (!authorization.empty()) text += "Authorization: " + authorization + "\r\n";
  if (!form.empty()) {
    text += "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: " +
            std::to_string(form.size()) + "\r\n";
  }
  return text + "\r\n" + form;
}

std::string form_encoded(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                       std::string_view("-._*").contains(c);
    if (plain) {
      out += c;
      continue;
    }
    const auto byte = static_cast<unsigned char>(c);
    out += {'%', kDigits[byte / 16U], kDigits[byte % 16U]};
  }
  return out;
}

std::expected<std::optional<ProviderResponse>, std::string_view> parse_provider_response(
    std::string_view received, bool ended) {
  using Parsed = std::expected<std::optional<ProviderResponse>, std::string_view>;
  Parsed unfinished = ended ? Parsed(std::unexpect, "its response is cut off") : Parsed();
  constexpr std::string_view kVersion = "HTTP/1.";
  if (!kVersion.starts_with(received.substr(0, kVersion.size()))) return std::unexpected(kNotHttp);
  const std::size_t head_end = received.find("\r\n\r\n");
  if (head_end == std::string_view::npos) return unfinished;
  const auto lines = split_at(received.substr(0, head_end), '\n');
  const auto words = split_at(without_blanks(lines.front()), ' ');
  const std::int64_t status = words.size() < 2 ? 0 : whole_number(words[1]).value_or(0);
  if (status < 100 || status > 599) return std::unexpected(kNotHttp);
  std::optional<std::int64_t> length;
  bool chunked = false;
  for (const std::string_view line : lines) {
    const std::string lower = ascii_lower(line);
    const std::string_view value =
        without_blanks(std::string_view(lower).substr(lower.find(':') + 1));
    if (lower.starts_with("transfer-encoding:")) chunked = value == "chunked";
    if (lower.starts_with("content-length:")) length = whole_number(value).value_or(-1);
  }
  const std::string_view rest = received.substr(head_end + 4);
  ProviderResponse response{.status = static_cast<int>(status), .body = {}};
  if (chunked) {
    auto body = TRY(join_chunks(rest));
    if (!body) return unfinished;
    response.body = std::move(*body);
  } else if (length) {
    if (*length < 0) return std::unexpected(kNotHttp);
    if (rest.size() < static_cast<std::size_t>(*length)) return unfinished;
    response.body = rest.substr(0, static_cast<std::size_t>(*length));
  } else {
    if (!ended) return unfinished;
    response.body = rest;
  }
  return response;
}

}  // namespace moldau::security
