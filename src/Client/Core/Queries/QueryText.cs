using System.Buffers.Text;
using System.Linq.Expressions;
using System.Text;
using System.Text.Json.Nodes;

namespace GrainDb.Client.Core.Queries;

/// <summary>The JSON of a query, and of an index for its keys.</summary>
/// <param name="Prefix">The keys begin so.</param>
/// <param name="Suffix">They end so.</param>
internal sealed record QueryText(ReadOnlyMemory<byte> Prefix, string Suffix)
{
    /// <summary>As text, because threads cannot share a tree of nodes.</summary>
    public string? Where { get; init; }

    public string[] Order { get; init; } = [];

    public string? GroupBy { get; init; }

    public string? Sum { get; init; }

    public int? Limit { get; init; }

    public string? Cursor { get; init; }

    /// <summary>Whether the cursor is continued in the present.</summary>
    public bool LeavesSnapshot { get; init; }

    /// <summary>The lambdas behind <see cref="Where"/>, for <see cref="RefusalText"/>.</summary>
    public LambdaExpression[] WhereLambdas { get; init; } = [];

    /// <summary>The same for each field of <see cref="Order"/>.</summary>
    public LambdaExpression[] OrderLambdas { get; init; } = [];

    /// <summary>The computed members that its lambdas use.</summary>
    public ComputedMember[] Computed { get; init; } = [];

    public string? AsOf { get; init; }

    /// <summary>Whether a class reads the values, so that the database must read them as leniently.</summary>
    public bool IsTyped { get; init; }

    public bool KeysOnly { get; init; }

    public bool CountOnly { get; init; }

    public QueryText And(JsonNode condition) =>
        this with
        {
            Where = (
                Where is null ? condition : Conditions.Join("and", JsonNode.Parse(Where)!, condition)
            ).ToJsonString(),
        };

    /// <summary>Applies the translation of a lambda, which notes its computed members in the list.</summary>
    public QueryText Using(Func<List<ComputedMember>, QueryText> change)
    {
        var computed = new List<ComputedMember>(Computed);
        return change(computed) with { Computed = [.. computed] };
    }

    public QueryText ThenBy(JsonObject field, bool isDescending)
    {
        if (isDescending)
            field["descending"] = true;
        return this with { Order = [.. Order, field.ToJsonString()] };
    }

    public byte[] ToBody() =>
        Write(
            ("where", Where is null ? null : JsonNode.Parse(Where)),
            (
                "orderBy",
                Order is [] || CountOnly
                    ? null
                    : JsonNode.Parse(Order is [var only] ? only : $"[{string.Join(',', Order)}]")
            ),
            ("groupBy", GroupBy is null ? null : JsonNode.Parse(GroupBy)),
            ("sum", Sum is null ? null : JsonNode.Parse(Sum)),
            ("limit", Limit),
            ("cursor", Cursor),
            ("snapshot", LeavesSnapshot && Cursor is not null ? false : null),
            ("asOf", AsOf),
            ("typed", IsTyped ? true : null),
            ("keysOnly", KeysOnly),
            ("count", CountOnly)
        );

    public byte[] ToIndex(IEnumerable<JsonObject> fields) => Write(("fields", new JsonArray([.. fields])));

    public byte[] ToIndex(IEnumerable<LambdaExpression> fields, ValueShape? shape)
    {
        ArgumentNullException.ThrowIfNull(fields);
        return ToIndex(fields.Select(each => StoredPlaces.IndexFieldOf(each, shape)));
    }

    /// <summary>
    /// Builds an index, or accepts the one that an earlier release has made of the same fields. Release 0.5.0 took a
    /// key as a whole, and 0.4.0 also a grain's id. That narrows nothing, but must not stop a start.
    /// </summary>
    /// <param name="fields">Of the index.</param>
    /// <param name="shape">Of the values.</param>
    /// <param name="build">Sends a definition.</param>
    /// <param name="isIndexExists">Whether an error says that the index has another definition.</param>
    public Task BuildIndexAsync(
        IEnumerable<LambdaExpression> fields,
        ValueShape? shape,
        Func<byte[], Task> build,
        Func<Exception, bool> isIndexExists
    )
    {
        List<byte[]> definitions = [ToIndex(fields, shape), Earlier(hasWholeIds: false), Earlier(hasWholeIds: true)];
        return BuildAsync([.. definitions.DistinctBy(Convert.ToBase64String)]);

        byte[] Earlier(bool hasWholeIds) =>
            ToIndex(fields.Select(each => StoredPlaces.IndexFieldOf(each, shape, hasWholeIds, hasWholeKeys: true)));

        async Task BuildAsync(byte[][] left)
        {
            try
            {
                await build(left[0]);
            }
            catch (Exception refusal) when (left.Length > 1 && isIndexExists(refusal))
            {
                await BuildAsync(left[1..]);
            }
        }
    }

    private byte[] Write(params (string Name, JsonNode? Value)[] members)
    {
        var json = new JsonObject { ["prefix64"] = Base64Url.EncodeToString(Prefix.Span), ["suffix"] = Suffix };
        foreach (var (name, value) in members.Where(member => member.Value is not null))
            json[name] = value;
        return Encoding.UTF8.GetBytes(json.ToJsonString());
    }
}
