using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>
/// One field of an index in all dialects at once. Nearly every document reads the same in all of them, and then one
/// walk gives the field's sort key. Where dialects might differ, a member returns false. The document must be valid,
/// and have no references. Immutable.
/// </summary>
internal sealed class CommonField
{
    /// <summary>The field in the typed dialect that ignores case. It meets all that any dialect finds.</summary>
    private readonly Field _typed;

    /// <summary>One form of the field for each sort key that a value can get, and one that is missing.</summary>
    private readonly Field[] _whenFound,
        _whenMissing;

    /// <summary>The field with each <see cref="MemberType"/>, by its number.</summary>
    private readonly Field[] _converting;

    /// <param name="forms">The field in each of <see cref="IndexLayout.Variants"/>.</param>
    private CommonField(Field[] forms)
    {
        _typed = forms.First(each => each.Path.Dialect == (Dialect.Typed | Dialect.IgnoresCase));
        _converting = Array.ConvertAll(Enum.GetValues<MemberType>(), _typed.WithType);
        _whenFound = [.. forms.DistinctBy(RulesForValues)];
        _whenMissing = [.. forms.DistinctBy(each => (RulesForValues(each), each.Path.Dialect & Dialect.Typed))];

        static (Reading, Dialect) RulesForValues(Field form) =>
            form.Reading switch
            {
                Reading.Time => (form.Reading, form.Path.Dialect & Dialect.Of040),
                Reading.Count => (form.Reading, form.Path.Dialect & (Dialect.Of040 | Dialect.FollowsRefs)),
                _ => (form.Reading, Dialect.None),
            };
    }

    public FieldPath Path => _typed.Path;

    /// <summary>Null if the dialects walk a path in different steps, or with a GUID in any case.</summary>
    public static CommonField[]? AllOf(EntryFields[] variants)
    {
        var fields = new CommonField[variants[0].Fields.Length];
        for (var place = 0; place < fields.Length; place++)
        {
            var forms = Array.ConvertAll(variants, variant => variant.Fields[place]);
            if (forms[0].Path.Length != forms[^1].Path.Length || forms[0].Path.WithGuidKeys is not null)
                return null;
            fields[place] = new(forms);
        }

        return fields;
    }

    /// <param name="found">What the path has found in all dialects.</param>
    /// <param name="key">Has room for two sort keys.</param>
    /// <param name="length">That of the written key.</param>
    public bool TryWriteKey(Finding found, Span<byte> key, out int length)
    {
        var forms = found.Json.IsEmpty ? _whenMissing : _whenFound;
        length = forms[0].WriteKey(found, QueryLimits.EntryFieldLength, key);
        for (var i = 1; i < forms.Length; i++)
        {
            var other = key[length..];
            if (!other[..forms[i].WriteKey(found, QueryLimits.EntryFieldLength, other)].SequenceEqual(key[..length]))
                return false;
        }

        return true;
    }

    /// <inheritdoc cref="Field.ConvertingTypes"/>
    public int ConvertingTypes(Finding found) => _typed.ConvertingTypes(found);

    /// <summary>Writes the sort key that a query with this type gives the value, and returns its length.</summary>
    public int WriteKey(Finding found, MemberType type, Span<byte> key) =>
        _converting[(int)type].WriteKey(found, QueryLimits.EntryFieldLength, key);
}
