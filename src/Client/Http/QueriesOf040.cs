using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Http;

/// <summary>
/// Asks a typed query again in the words of 0.4.0, whose nodes refuse <c>read</c> (ADR 0093). A later node takes those
/// words too, and so continues a cursor of 0.4.0.
/// </summary>
/// <param name="isOfStates">Whether it asks for the states of grains.</param>
internal sealed class QueriesOf040(bool isOfStates)
{
    public static readonly QueriesOf040 OfKeys = new(isOfStates: false),
        OfStates = new(isOfStates: true);

    /// <param name="body">The query.</param>
    /// <param name="answer">Its refusal.</param>
    /// <param name="send">Asks another one.</param>
    public async Task<Answer> AskAgainAsync(byte[] body, Answer answer, Func<byte[], Task<Answer>> send)
    {
        var query = JsonNode.Parse(body)!.AsObject();

        // An index of 0.4.0 fits only a query with its defaults. That release gave them to states, but seldom to keys.
        // An order is more exact with them.
        var keepsDefaults = isOfStates || query.ContainsKey("orderBy");
        string[] forms;
        try
        {
            forms = [Rewrite(query, keepsDefaults), Rewrite(query, !keepsDefaults)];
        }
        catch (NotSupportedException unknown)
        {
            return Explain(answer, $"If the node runs 0.4.0, it cannot {unknown.Message}: upgrade all nodes first.");
        }

        foreach (var form in forms.Except([query.ToJsonString()], StringComparer.Ordinal))
        {
            answer = await send(Encoding.UTF8.GetBytes(form));
            if (answer.Failure is not { Code: Failure.InvalidRequest or "index_needed" })
                return answer;
        }

        return query.ContainsKey("cursor")
            ? Explain(answer, "If the node runs 0.4.0, it cannot continue a query of a later one: start again.")
            : answer;
    }

    private static Answer Explain(Answer refusal, string advice) =>
        refusal.With(refusal.Failure! with { Detail = $"{refusal.Failure.Detail} {advice}" });

    private string Rewrite(JsonObject query, bool keepsDefaults)
    {
        var (earlier, fields) = (query.DeepClone().AsObject(), new FieldsOf040(isOfStates, keepsDefaults));
        if (earlier.ContainsKey("sum") || earlier.ContainsKey("groupBy") || earlier["orderBy"] is JsonArray)
            throw new NotSupportedException("add, group, or order by several members");
        if (query["where"] is JsonObject where)
            earlier["where"] = fields.ConditionOf(where);
        if (query["orderBy"] is JsonObject order)
            earlier["orderBy"] = fields.OrderOf(order);
        return earlier.ToJsonString();
    }
}
