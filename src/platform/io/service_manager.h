// tell_service_manager() is systemd's way to hear how a service is: one datagram, "READY=1" or
// "STOPPING=1", to the socket that it names in NOTIFY_SOCKET (sd_notify(3)). Never waits.
#pragma once

#include <string_view>

namespace moldau::io {

// A path, or a name after '@'. False when nobody took it.
bool tell_service_manager(std::string_view socket, std::string_view state);

}  // namespace moldau::io
