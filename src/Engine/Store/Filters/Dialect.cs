namespace GrainDb.Engine.Filters;

/// <summary>How a path finds its value. An index has the entries of every dialect, so it serves them all.</summary>
[Flags]
internal enum Dialect
{
    /// <summary>The JSON as it stands.</summary>
    None = 0,

    /// <summary>As release 0.4.0 reads it: a date is no time, and an object with <c>$values</c> is no array.</summary>
    Of040 = 1,

    /// <summary>As a deserializer reads it: only an object that exists can lack a member.</summary>
    Typed = 2,

    /// <summary>With <see cref="Typed"/>: the names behind dots ignore case.</summary>
    IgnoresCase = 4,

    /// <summary>With <see cref="Typed"/>: a <c>$ref</c> stands for the object with that <c>$id</c>.</summary>
    FollowsRefs = 8,
}

/// <summary>Which entries the keys of an index have. Each set includes the one before.</summary>
internal enum EntrySet
{
    /// <summary>Those of <see cref="Dialect.Of040"/>.</summary>
    Narrow,

    /// <summary>Those of every dialect, as releases 0.5.0 to 0.7.0 write them.</summary>
    Wide,

    /// <summary>Also the <see cref="LenientEntries"/>.</summary>
    Lenient,
}

/// <summary>What a field makes of the value that its path has found: its <c>as</c>.</summary>
internal enum Reading
{
    Value,
    Time,
    Caseless,
    Lowercase,
    Trimmed,
    Count,

    /// <summary>Only for <c>any</c>: each member of an object as <c>[name, value]</c>.</summary>
    Pairs,
}
