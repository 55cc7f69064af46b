using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Client.Core.Queries;

namespace GrainDb.Client.Core.Unique;

/// <summary>
/// Says which keys must differ in which fields, and where their reservations lie. It always looks at the stored bytes,
/// also of a value that is about to be written: later writers can only judge its key by what a read gives them.
/// </summary>
internal sealed class UniqueRule
{
    private const int MaxNameLength = 64;
    private const string Root = "unique/";

    private static readonly SearchValues<char> NameCharacters = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyz0123456789-_."
    );

    private readonly byte[] _suffix;
    private readonly int _fieldCount;
    private readonly Func<RawKey, RawValue, object?[]?> _fieldsOf;
    private readonly NamedEnums _namedEnums;

    /// <summary>A field is a function, so its type shows only in the values that it returns.</summary>
    private volatile Type? _namedEnum;

    private UniqueRule(
        string name,
        RawKey prefix,
        string suffix,
        string root,
        int fieldCount,
        Func<ValueShape?> shapeOf,
        Func<RawKey, RawValue, object?[]?> fieldsOf
    )
    {
        (Name, Prefix, _suffix, _fieldsOf) = (name, prefix, Encoding.UTF8.GetBytes(suffix), fieldsOf);
        _fieldCount = fieldCount;
        _namedEnums = new(shapeOf);

        // The applications in one keyspace of grain states each have a root, and may use the same name.
        var digest = SHA256.HashData(Encoding.UTF8.GetBytes(root)).AsSpan(0, 6);
        RegisteredName = root == Root ? name : $"{name}.{Convert.ToHexStringLower(digest)}";
        Reservations = prefix with { Bytes = Encoding.UTF8.GetBytes($"{root}{name}/") };
    }

    public string Name { get; }

    /// <summary>Its name in the keyspace's registrations.</summary>
    public string RegisteredName { get; }

    /// <summary>The end of the keys that it binds.</summary>
    public string Suffix => Encoding.UTF8.GetString(_suffix);

    /// <summary>Whether keys are still copied from another storage, so that an empty prefix proves nothing.</summary>
    public bool AwaitsCopies { get; set; }

    /// <summary>The beginning of the keys that it binds.</summary>
    public RawKey Prefix { get; }

    /// <summary>The beginning of its reservations' keys.</summary>
    public RawKey Reservations { get; }

    /// <summary>A rule for the keys with a prefix, whose reservations lie under <c>unique/</c>.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="prefix">Its keys.</param>
    /// <param name="fields">What must differ.</param>
    /// <param name="shapeOf">Returns what the serializer makes of the values; null if that is not known.</param>
    /// <param name="decode">Reads a stored value as a <typeparamref name="T"/>; null for none.</param>
    public static UniqueRule Of<T>(
        string name,
        RawKey prefix,
        IReadOnlyList<Func<T, object?>> fields,
        Func<ValueShape?> shapeOf,
        Func<RawKey, RawValue, object?> decode
    )
    {
        var root = prefix with { Bytes = Encoding.UTF8.GetBytes(Root) };
        return prefix.StartsWith(root) || root.StartsWith(prefix)
            ? throw new ArgumentException(
                $"The prefix {prefix} overlaps '{Root}', where the reservations lie. Its scans and watches would meet "
                    + "them. Give the values a prefix of their own, such as 'users/'.",
                nameof(prefix)
            )
            : Of(name, prefix with { Bytes = prefix.Bytes.ToArray() }, suffix: "", Root, fields, shapeOf, decode);
    }

    /// <summary>The same for keys that also have a suffix, with reservations under another root.</summary>
    public static UniqueRule Of<T>(
        string name,
        RawKey prefix,
        string suffix,
        string root,
        IReadOnlyList<Func<T, object?>> fields,
        Func<ValueShape?> shapeOf,
        Func<RawKey, RawValue, object?> decode
    )
    {
        var own = CheckArguments(name, fields);
        return new(name, prefix, suffix, root, own.Length, shapeOf, (key, stored) =>
        {
            if (decode(key, stored) is not T value)
                return null;
            try
            {
                return Array.ConvertAll(own, field => field(value));
            }
            catch (Exception cause) when (cause is not OutOfMemoryException)
            {
                throw new InvalidOperationException(
                    $"A field of the unique rule '{name}' failed for the value of {key}: {cause.Message} "
                        + "If a member can be null, write it as in u => u.Email?.ToLowerInvariant().",
                    cause
                );
            }
        });
    }

    /// <summary>Returns a copy of the fields, because the caller may change its list.</summary>
    public static Func<T, object?>[] CheckArguments<T>(string name, IReadOnlyList<Func<T, object?>> fields)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(fields);
        if (name.Length is 0 or > MaxNameLength || name.AsSpan().ContainsAnyExcept(NameCharacters))
            throw new ArgumentException(
                $"The name of a unique rule is '{name}'; it must be 1 to {MaxNameLength} of a-z 0-9 - _ and the dot.",
                nameof(name)
            );
        return fields.Count == 0 || fields.Any(field => field is null)
            ? throw new ArgumentException("A unique rule needs at least one field, and none is null.", nameof(fields))
            : [.. fields];
    }

    public static void RefuseSecond(IEnumerable<string> names, string name)
    {
        if (names.Contains(name, StringComparer.Ordinal))
            throw new ArgumentException($"There is a unique rule '{name}' already; each needs its name.", nameof(name));
    }

    public static UniqueRule Find(IEnumerable<UniqueRule> rules, string name) =>
        rules.FirstOrDefault(rule => rule.Name == name)
        ?? throw new ArgumentException($"No unique rule '{name}' is declared here.", nameof(name));

    /// <summary>The first rule that binds a key; null for none.</summary>
    public static UniqueRule? Covering(UniqueRule[] rules, RawKey key)
    {
        foreach (var rule in rules)
        {
            if (rule.Covers(key))
                return rule;
        }

        return null;
    }

    public bool Covers(RawKey key) => key.StartsWith(Prefix) && key.Bytes.Span[Prefix.Bytes.Length..].EndsWith(_suffix);

    /// <summary>A program may have had keys of its own under <see cref="Reservations"/>. Those must stay.</summary>
    public bool IsReservation(RawKey key) =>
        key.StartsWith(Reservations) && UniqueFields.IsDigest(key.Bytes.Span[Reservations.Bytes.Length..]);

    /// <summary>Throws if a field has returned an enum that is stored as names (<see cref="NamedEnums"/>).</summary>
    public void RefuseNamedEnum()
    {
        if (_namedEnum is { } type)
            throw new NotSupportedException(
                $"A field of the unique rule '{Name}' is the enum {type.Name}, which is stored as names. The rule "
                    + "would know it by its numbers, and admit duplicates after a release has changed those. Write the "
                    + "field as in l => l.Provider.ToString()."
            );
    }

    /// <summary>The key that reserves a value; null if the value or one of its fields is null.</summary>
    public RawKey? ReservationOf(RawKey key, RawValue value) =>
        _fieldsOf(key, value) is { } fields ? ReservationOf(fields) : null;

    /// <summary>The key that reserves the values of the fields; null if one of them is null.</summary>
    public RawKey? ReservationOf(IReadOnlyList<object?> fields)
    {
        ArgumentNullException.ThrowIfNull(fields);
        if (fields.Count != _fieldCount)
            throw new ArgumentException(
                $"The unique rule '{Name}' needs a value for each of its fields: {_fieldCount}, not {fields.Count}.",
                nameof(fields)
            );
        if (fields.OfType<Enum>().FirstOrDefault(_namedEnums.Has) is { } named)
            _namedEnum = named.GetType();
        if (UniqueFields.Digest(Name, fields) is not { } digest)
            return null;
        return Reservations with { Bytes = (byte[])[.. Reservations.Bytes.Span, .. Encoding.ASCII.GetBytes(digest)] };
    }
}
