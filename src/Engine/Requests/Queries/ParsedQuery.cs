using System.Buffers.Text;
using System.Text.Json;
using System.Text.Unicode;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;
using GrainDb.Shared;

namespace GrainDb.Engine.Queries;

/// <summary>A query whose parts are valid.</summary>
internal sealed record ParsedQuery(QueryRequest Request, Condition Where, Ordering[] Order)
{
    /// <summary>Whether it reads all that a deserializer takes, and not only what release 0.7.0 has read.</summary>
    public bool IsLenient { get; private init; }

    /// <summary>
    /// What it wants of rows that come in no order. One position more tells where the next page begins.
    /// </summary>
    public ValueFilter Filter =>
        new(Request.Suffix, Request.Where, Request.CountOnly || Order is not [], MaxKeys)
        {
            Order = Request.OrderBy is { } order ? new(order, Request.From?.ResumeKey, Request.Limit + 1) : null,
            GroupBy = Request.GroupBy,
            Sum = Request.Sum,
            IsLenient = IsLenient,
        };

    /// <summary>
    /// Whether an index may serve an order whose first field has the other direction. A query that has begun by sorting
    /// goes on sorting, because its cursor is no position in an index.
    /// </summary>
    public bool MayMixDirections => Request.From is not { IsSorted: true };

    /// <summary>The keys of one pass. One more shows that an order has too many, if they all match.</summary>
    public int MaxKeys => QueryLimits.MaxExaminedKeys + (Order is [] ? 0 : 1);

    /// <summary>For a snapshot that is named, the nearest replica that has it will do.</summary>
    public ReadConsistency Nearest => new(ReadLevel.Eventual, default, default, Request.Consistency.LocalOnly);

    /// <summary>The ordered and compared fields that have a type. Most queries have none.</summary>
    private Field[] TypedFields { get; init; } = [];

    /// <param name="request">The query.</param>
    /// <param name="isLenient">If not, a typed query loses the types of its fields.</param>
    /// <exception cref="GrainDbException">It is wrong.</exception>
    public static ParsedQuery Of(QueryRequest request, bool isLenient = false)
    {
        if (request.IsTyped && !isLenient)
            request = request with
            {
                Where = Strict(request.Where),
                OrderBy = Strict(request.OrderBy),
                GroupBy = Strict(request.GroupBy),
                Sum = Strict(request.Sum),
            };
        if (request.OrderBy is not null && request.CountOnly)
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.InvalidRequest, "$.orderBy cannot be combined with count, groupBy or sum.")
            );
        var parser = new QueryParser(isLenient: isLenient);
        var query = new ParsedQuery(request, parser.ReadCondition(request.Where), parser.ReadOrder(request.OrderBy));
        _ = parser.ReadGroupBy(request.GroupBy);
        _ = parser.ReadSum(request.Sum);
        if (!isLenient)
            return query;
        var fields = query.Order.Select(each => each.Field).Concat(query.Where.Compared);
        return query with { IsLenient = true, TypedFields = [.. fields.Where(each => each.IsLenient)] };

        static byte[]? Strict(byte[]? json) => json is null ? null : StrictQuery.Of(json);
    }

    /// <summary>The JSON that it reads in a stored value.</summary>
    public ReadOnlySpan<byte> JsonOf(ReadOnlySpan<byte> value) => IsLenient ? JsonEncoding.ToUtf8(value) : value;

    /// <summary>The fields of an index, with the types that it gives them.</summary>
    public EntryFields WithOwnTypes(EntryFields stored)
    {
        var typed = Array.FindAll(TypedFields, each => each.Path.Dialect == stored.Dialect);
        return typed is [] ? stored : new(Array.ConvertAll(stored.Fields, WithType));

        Field WithType(Field field)
        {
            foreach (var asked in typed)
            {
                if (field.WithTypeOf(asked) is var alike && alike.ReadsLike(asked))
                    return alike;
            }

            return field;
        }
    }

    public bool Reads(Field field) =>
        Array.Exists(Where.Fields, field.ReadsLike) || (Order is [var first, ..] && field.ReadsLike(first.Field));

    /// <summary>The refusal of an order that has passed a limit.</summary>
    public Failure NeedsIndex(KeyspaceDescriptor keyspace, SortLoad load, int maxMatches) =>
        Failure.NotApplied(
            ErrorCode.IndexNeeded,
            load == SortLoad.TooMuchTime
                ? $"The order needs an index, because there was not the time to pass all keys. {Advise(keyspace)}"
                : $"The order needs an index, because it has more than {maxMatches} matches. {Advise(keyspace)}"
        );

    /// <summary>
    /// Ends with a definition that fits, if one can. C# and the command take it from there, to give it in their words.
    /// </summary>
    public string Advise(KeyspaceDescriptor keyspace)
    {
        if (!Request.AsOf.IsZero)
            return "No index has the past. Leave out asOf, or use a longer prefix.";
        if (IndexRows.FindInnerRule(keyspace, Request.Prefix) is not null)
            return "No index can span several rules of the regions. Use a prefix that lies under one.";
        if (Order.Length > QueryLimits.MaxIndexFields || !IndexOrder.CanHave(this))
            return $"An index orders by up to {QueryLimits.MaxIndexFields} fields. Only the first can have ranks, "
                + "as the names of an enum do, or another direction than the rest. "
                + "Order so, or add a condition that leaves fewer matches.";
        var fields = Order.Select(each => each.Field).ToList();
        foreach (
            var each in Where.Required.Where(each => each.Tests.Any(test => test.Kind is TestKind.Eq or TestKind.In))
        )
        {
            if (
                fields.Count < QueryLimits.MaxIndexFields
                && !each.Field.Path.HasStar
                && !fields.Exists(each.Field.ReadsLike)
                && each.Field.Path.Dialect == Order[0].Field.Path.Dialect
            )
                fields.Insert(fields.Count - Order.Length, each.Field);
        }

        var prefix = Utf8.IsValid(Request.Prefix)
            ? Member("prefix", Request.Prefix)
            : Member("prefix64", Base64Url.EncodeToUtf8(Request.Prefix));
        return $"Create a new one with PUT /v1/keyspaces/{Request.Keyspace}/indexes/NAME and "
            + $"{{{prefix}{Member("suffix", Request.Suffix)}\"fields\":{IndexLayout.Format(fields)}}}";

        static string Member(string name, byte[] text) =>
            text is [] ? "" : $"\"{name}\":\"{JsonEncodedText.Encode(text)}\",";
    }
}
