"""A browser without scripts that finds links, buttons and fields by the names that a reader sees."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from html.parser import HTMLParser
from urllib.error import HTTPError
from urllib.parse import urlencode, urljoin
from urllib.request import HTTPCookieProcessor, ProxyHandler, Request, build_opener

VOID_TAGS = {"area", "br", "col", "hr", "img", "input", "link", "meta", "source", "wbr"}
TIMEOUT_SECONDS = 120
BOUNDARY = "tutorial-7MA4YWxkTrZu0gW"


class StepError(Exception):
    """A step of the tutorial cannot be followed."""


@dataclass(eq=False)
class Element:
    """A node of a page."""

    tag: str
    attributes: dict[str, str]
    parent: "Element | None" = None
    children: "list[Element | str]" = field(default_factory=list)

    def descendants(self) -> Iterator["Element"]:
        for child in self.children:
            if isinstance(child, Element):
                yield child
                yield from child.descendants()

    def ancestors(self) -> Iterator["Element"]:
        if self.parent:
            yield self.parent
            yield from self.parent.ancestors()

    def closest(self, tag: str) -> "Element | None":
        return next((ancestor for ancestor in self.ancestors() if ancestor.tag == tag), None)

    def text(self) -> str:
        parts = (child if isinstance(child, str) else child.text() for child in self.children)
        return " ".join(" ".join(parts).split())

    def has_name(self, name: str) -> bool:
        """Compares the label or the text, without a count such as that of a tab."""
        return name in (self.attributes.get("aria-label"), re.sub(r" \d+$", "", self.text()))

    def is_visible(self) -> bool:
        """Reports whether the element is outside closed menus and dialogs."""
        for inner in (self, *self.ancestors()):
            is_folded = inner.parent and inner.parent.tag == "details" and "open" not in inner.parent.attributes
            is_closed = "popover" in inner.attributes and "open" not in inner.attributes
            if (is_folded and inner.tag != "summary") or is_closed or "hidden" in inner.attributes:
                return False
        return True

    def value(self) -> str | None:
        """Returns the value that a field submits, if any."""
        kind = self.attributes.get("type")
        if self.tag == "select":
            options = [option for option in self.descendants() if option.tag == "option"]
            selected = [option for option in options if "selected" in option.attributes]
            return self.attributes.get("value", (selected or options)[0].attributes["value"])
        if self.tag == "textarea":
            return self.attributes.get("value", self.text())
        if self.tag != "input" or kind == "file" or (kind in ("checkbox", "radio") and "checked" not in self.attributes):
            return None
        return self.attributes.get("value", "")


class Parser(HTMLParser):
    """Builds the tree of a page."""

    def __init__(self) -> None:
        super().__init__()
        self.root = self.current = Element("document", {})

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        element = Element(tag, {name: value or "" for name, value in attrs}, self.current)
        self.current.children.append(element)
        if tag not in VOID_TAGS:
            self.current = element

    def handle_endtag(self, tag: str) -> None:
        if tag == self.current.tag and self.current.parent:
            self.current = self.current.parent

    def handle_data(self, data: str) -> None:
        self.current.children.append(data)


class Browser:
    """One tab with its cookies."""

    def __init__(self, url: str) -> None:
        self.opener = build_opener(ProxyHandler({}), HTTPCookieProcessor())
        self.url = url
        self.load(url)

    def load(self, address: str, body: bytes | None = None, headers: dict[str, str] | None = None) -> None:
        request = Request(urljoin(self.url, address), body, headers or {})
        try:
            response = self.opener.open(request, timeout=TIMEOUT_SECONDS)
        except HTTPError as error:
            response = error
        with response:
            self.url, self.html = response.url, response.read().decode()
        parser = Parser()
        parser.feed(self.html)
        self.page = self.opened = parser.root
        if response.status != 200:
            raise self.error(f"the response has status {response.status}")

    def content(self) -> Element:
        return next((element for element in self.page.descendants() if element.tag == "main"), self.page)

    def error(self, message: str) -> StepError:
        return StepError(f"{message}\n{self.url} reads: {self.content().text()[:2000]}")

    def shows(self, text: str) -> bool:
        """Reports whether the page's content has this word or phrase."""
        return re.search(rf"(?<![\w./]){re.escape(text)}(?!\w)", self.content().text()) is not None

    def find(self, name: str, tags: set[str], is_tab: bool = False) -> Element:
        """Returns an element of the open menu, or else of the content, or else of the frame.

        A tab is the last element of its name above the content, since the top bar comes first.
        """
        everything = list(self.page.descendants())
        if is_tab:
            candidates = everything[: everything.index(self.content())][::-1]
        else:
            opened = [] if self.opened is self.page else list(self.opened.descendants())
            candidates = [*opened, *self.content().descendants(), *everything]
        for element in candidates:
            if element.tag in tags and element.has_name(name) and element.is_visible():
                return element
        raise self.error(f"the page has no {' or '.join(sorted(tags))} named {name!r}")

    def by_id(self, identifier: str) -> Element:
        return next(element for element in self.page.descendants() if element.attributes.get("id") == identifier)

    def fill(self, label: str, value: str) -> None:
        """Types into a field, or selects the option with this text."""
        control = self.by_id(self.find(label, {"label"}).attributes["for"])
        if control.tag == "select":
            options = {it.text(): it.attributes["value"] for it in control.descendants() if it.tag == "option"}
            if value not in options:
                raise self.error(f"{label!r} has no option {value!r}")
            value = options[value]
        control.attributes["value"] = value

    def choose(self, name: str, is_tab: bool) -> None:
        """Follows a link, opens a menu or a dialog, or submits a form."""
        element = self.find(name, {"a", "button", "summary"}, is_tab)
        if element.tag == "a":
            self.load(element.attributes["href"])
        elif element.tag == "summary" or "popovertarget" in element.attributes:
            self.opened = element.closest("details") if element.tag == "summary" else None
            self.opened = self.opened or self.by_id(element.attributes["popovertarget"])
            self.opened.attributes["open"] = ""
        else:
            self.submit(element)

    def submit(self, button: Element) -> None:
        form = button.closest("form")
        if form is None or "disabled" in button.attributes:
            raise self.error(f"the button {button.text()!r} does nothing")
        values = [(control.attributes.get("name"), control.value()) for control in form.descendants()]
        values.append((button.attributes.get("name"), button.attributes.get("value")))
        fields = [(name, value) for name, value in values if name and value is not None]
        action = button.attributes.get("formaction") or form.attributes.get("action") or self.url.split("?")[0]
        if form.attributes.get("enctype") == "multipart/form-data":
            start = f"--{BOUNDARY}\r\nContent-Disposition: form-data; name="
            body = "".join(f'{start}"{name}"\r\n\r\n{value}\r\n' for name, value in fields) + f"--{BOUNDARY}--\r\n"
            self.load(action, body.encode(), {"Content-Type": f"multipart/form-data; boundary={BOUNDARY}"})
        elif form.attributes.get("method") == "post":
            self.load(action, urlencode(fields).encode())
        else:
            self.load(f"{action}?{urlencode(fields)}")
