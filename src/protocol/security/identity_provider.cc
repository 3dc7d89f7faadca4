#include "security/identity_provider.h"

#include <algorithm>
#include <utility>

#include "security/http_text.h"
#include "security/sasl_text.h"

namespace moldau::security {
namespace {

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
  const std::string_view host = rest.substr(0, rest.find_first_of("/?"));
  // Sent as written: providers take characters, such as |, that a strict parser of URLs rejects.
  url.path = rest.substr(host.size());
  if (!url.path.starts_with('/')) url.path.insert(0, "/");
  auto authority = parse_url_authority(host, scheme == "http" ? 80 : 443);
  if (!authority) return std::nullopt;
  url.host = std::move(authority->host);
  url.port = authority->port;
  return url;
}

std::string ProviderRequest::to_http() const {
  std::string text = (form.empty() ? "GET " : "POST ") + url.path +
                     " HTTP/1.1\r\nHost: " + host_and_port(url) +
                     "\r\nUser-Agent: moldau\r\nAccept: application/json\r\nConnection: close\r\n";
  if (!authorization.empty()) text += "Authorization: " + authorization.reveal() + "\r\n";
  if (!form.empty()) {
    text += "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: " +
            std::to_string(form.size()) + "\r\n";
  }
  return text + "\r\n" + form;
}

}  // namespace moldau::security
