using System.Buffers.Text;
using System.Text.Json;
using System.Text.Unicode;
using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>A query whose condition and order are valid.</summary>
internal sealed record ParsedQuery(QueryRequest Request, Condition Where, Ordering? Order)
{
    /// <exception cref="GrainDbException">It is wrong.</exception>
    public static ParsedQuery Of(QueryRequest request) =>
        request.OrderBy is not null && (request.CountOnly || !request.AsOf.IsZero)
            ? throw new GrainDbException(
                Failure.NotApplied(ErrorCode.InvalidRequest, "$.orderBy cannot be combined with count or asOf.")
            )
            : new(request, QueryParser.ReadWhere(request.Where), QueryParser.ReadOrder(request.OrderBy));

    /// <summary>The tests of a field that every match passes.</summary>
    public List<FieldTest> TestsOf(Field field) =>
        [.. Where.Required.Where(each => each.Field.IsSameAs(field)).SelectMany(each => each.Tests)];

    /// <summary>The refusal of an order that no index has. It ends with a definition that would fit.</summary>
    public Failure NeedsIndex()
    {
        var fields = new List<Field> { Order!.Field };
        foreach (var each in Where.Required.Where(each => each.Tests.Any(test => test.Kind == TestKind.Eq)))
        {
            if (
                fields.Count < QueryLimits.MaxIndexFields
                && !each.Field.Path.HasStar
                && !fields.Exists(each.Field.IsSameAs)
            )
                fields.Insert(fields.Count - 1, each.Field);
        }

        var prefix = Utf8.IsValid(Request.Prefix)
            ? Member("prefix", Request.Prefix)
            : Member("prefix64", Base64Url.EncodeToUtf8(Request.Prefix));
        return Failure.NotApplied(
            ErrorCode.IndexNeeded,
            $"orderBy needs an index. Create one with PUT /v1/keyspaces/{Request.Keyspace}/indexes/NAME and "
                + $"{{{prefix}{Member("suffix", Request.Suffix)}\"fields\":{IndexLayout.Format(fields)}}}"
        );

        static string Member(string name, byte[] text) =>
            text is [] ? "" : $"\"{name}\":\"{JsonEncodedText.Encode(text)}\",";
    }
}
