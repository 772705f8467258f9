//! The attributes of users and groups (RFC 7643, sections 3 and 4).

use platform_db::text_enum;

/// The URN of the enterprise extension, which is treated as a complex attribute of that name.
pub(crate) const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";

text_enum! {
    /// A resource type.
    pub(crate) enum Kind {
        User = "User",
        Group = "Group",
    }
}

impl Kind {
    pub(crate) const ALL: [Self; 2] = [Self::User, Self::Group];

    pub(crate) fn urn(self) -> String {
        format!("urn:ietf:params:scim:schemas:core:2.0:{}", self.as_str())
    }

    pub(crate) fn attributes(self) -> &'static [Attribute] {
        match self {
            Self::User => USER,
            Self::Group => GROUP,
        }
    }

    /// Returns the attribute that is required and unique.
    pub(crate) fn name_attribute(self) -> &'static str {
        match self {
            Self::User => "userName",
            Self::Group => "displayName",
        }
    }

    /// Returns the attribute that lists memberships, which are stored apart from the document.
    pub(crate) fn membership_attribute(self) -> &'static str {
        match self {
            Self::User => "groups",
            Self::Group => "members",
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Type {
    Text,
    /// Text whose letter case matters.
    Exact,
    Boolean,
    Time,
    Reference(&'static str),
    Complex(&'static [Attribute]),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Attribute {
    pub(crate) name: &'static str,
    pub(crate) data_type: Type,
    pub(crate) is_list: bool,
    pub(crate) is_read_only: bool,
}

impl Attribute {
    pub(crate) fn find(attributes: &'static [Self], name: &str) -> Option<&'static Self> {
        attributes
            .iter()
            .find(|it| it.name.eq_ignore_ascii_case(name))
    }

    pub(crate) fn children(&self) -> &'static [Self] {
        match self.data_type {
            Type::Complex(children) => children,
            _ => &[],
        }
    }

    const fn read_only(self) -> Self {
        Self {
            is_read_only: true,
            ..self
        }
    }
}

const fn single(name: &'static str, data_type: Type) -> Attribute {
    Attribute {
        name,
        data_type,
        is_list: false,
        is_read_only: false,
    }
}

const fn text(name: &'static str) -> Attribute {
    single(name, Type::Text)
}

const fn list(name: &'static str, children: &'static [Attribute]) -> Attribute {
    Attribute {
        is_list: true,
        ..single(name, Type::Complex(children))
    }
}

const ID: Attribute = single("id", Type::Exact).read_only();
const EXTERNAL_ID: Attribute = single("externalId", Type::Exact);
const META: Attribute = single("meta", Type::Complex(META_PARTS)).read_only();
const PRIMARY: Attribute = single("primary", Type::Boolean);

const META_PARTS: &[Attribute] = &[
    text("resourceType"),
    single("created", Type::Time),
    single("lastModified", Type::Time),
    text("location"),
];

const LABELLED: &[Attribute] = &[text("value"), text("display"), text("type"), PRIMARY];

const NAME: &[Attribute] = &[
    text("formatted"),
    text("familyName"),
    text("givenName"),
    text("middleName"),
    text("honorificPrefix"),
    text("honorificSuffix"),
];

const ADDRESS: &[Attribute] = &[
    text("formatted"),
    text("streetAddress"),
    text("locality"),
    text("region"),
    text("postalCode"),
    text("country"),
    text("type"),
    PRIMARY,
];

const MANAGER: &[Attribute] = &[
    text("value"),
    single("$ref", Type::Reference("User")),
    text("displayName").read_only(),
];

pub(crate) const ENTERPRISE_USER: &[Attribute] = &[
    text("employeeNumber"),
    text("costCenter"),
    text("organization"),
    text("division"),
    text("department"),
    single("manager", Type::Complex(MANAGER)),
];

const MEMBERSHIP: &[Attribute] = &[
    text("value").read_only(),
    single("$ref", Type::Reference("Group")).read_only(),
    text("display").read_only(),
];

const MEMBER: &[Attribute] = &[
    single("value", Type::Exact),
    single("$ref", Type::Reference("User")),
    text("display").read_only(),
];

const USER: &[Attribute] = &[
    ID,
    EXTERNAL_ID,
    META,
    text("userName"),
    single("name", Type::Complex(NAME)),
    text("displayName"),
    text("nickName"),
    single("profileUrl", Type::Reference("external")),
    text("title"),
    text("userType"),
    text("preferredLanguage"),
    text("locale"),
    text("timezone"),
    single("active", Type::Boolean),
    list("emails", LABELLED),
    list("phoneNumbers", LABELLED),
    list("ims", LABELLED),
    list("photos", LABELLED),
    list("addresses", ADDRESS),
    list("groups", MEMBERSHIP).read_only(),
    list("entitlements", LABELLED),
    list("roles", LABELLED),
    single(ENTERPRISE, Type::Complex(ENTERPRISE_USER)),
];

const GROUP: &[Attribute] = &[
    ID,
    EXTERNAL_ID,
    META,
    text("displayName"),
    list("members", MEMBER),
];
