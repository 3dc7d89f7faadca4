"""Prints the tree that Wire has read, in the order in which Confluent's Java client prints it."""


def value(item, kind=None):
    if isinstance(item, list):
        return f"[{', '.join(map(value, item))}]"
    if isinstance(item, dict):
        if set(item) == {"kind", "value"}:
            return value(item["value"], item["kind"])
        return "{" + ", ".join(f"{key}: {value(one)}" for key, one in item.items()) + "}"
    if kind in ("NUMBER", "ENUM", "BOOLEAN"):
        return item
    return '"' + "".join(f"\\{byte:03o}" for byte in item.encode()) + '"'


def options(element):
    return [f"{one['formattedName']} = {value(one['value'], one['kind'])}"
            for one in element.get("options", [])]


def field(one):
    more = options(one)
    if one.get("defaultValue") is not None:
        kind = "STRING" if one["type"] in ("string", "bytes") else "NUMBER"
        more.append(f"default = {value(one['defaultValue'], kind)}")
    if one.get("jsonName") is not None:
        more.append(f"json_name = {value(one['jsonName'])}")
    label, numbered = (one.get("label") or "").lower(), f"{one['name']} = {one['tag']}"
    if "fields" in one:
        return f"{label} group {numbered} {{ {body(one)} }}"
    return f"{label} {one.get('type', '')} {numbered}" + (f" [{', '.join(more)}];" if more else ";")


def body(element):
    def each(*keys):
        return [one for key in keys for one in element.get(key, [])]

    lines = [f"option {one};" for one in options(element)]
    for word, key in ("reserved", "reserveds"), ("extensions", "extensions"):
        lines += [f"{word} {one['first']} to {one['last']};" if isinstance(one, dict)
                  else f"{word} {one!r};" for ranges in each(key) for one in ranges["values"]]
    lines += map(field, each("fields", "groups", "constants"))
    for word, *keys in (("oneof", "oneOfs"), ("extend", "extendDeclarations"),
                        ("message", "types", "nestedTypes"), ("service", "services")):
        lines += [f"{'enum' if 'constants' in one else word} {one['name']} {{ {body(one)} }}"
                  for one in each(*keys)]
    for one in each("rpcs"):
        takes, gives = ("stream " * one[f"{side}Streaming"] + one[f"{side}Type"]
                        for side in ("request", "response"))
        lines.append(f"rpc {one['name']}({takes}) returns ({gives}) {{ {body(one)} }}")
    return "\n".join(lines)


def text(file):
    return "\n".join([f'syntax = "proto{file["syntax"][-1]}"; package {file["packageName"]};',
                      *(f'import "{name}";' for name in file["imports"]), body(file)])


def message_at(file, indexes):
    """The full name of the message that Java's deserializer takes."""
    name, types = file["packageName"], file["types"]
    for index in indexes:
        message = [one for one in types if "fields" in one][index]
        name, types = f"{name}.{message['name']}", message["nestedTypes"]
    return name
