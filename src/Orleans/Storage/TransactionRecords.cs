using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Providers.Storage;

/// <summary>
/// The record in which Orleans' transactions keep a state. It names the grain that decides each prepared transaction,
/// and the grains that must still learn of a commit. If those <i>participants</i> do not come back after a crash,
/// Orleans drops the prepared half of a committed transaction. The types are known here only by their names, so that
/// this package does not hand on Orleans' package for transactions.
/// </summary>
internal static class TransactionRecords
{
    private const string Record = "Orleans.Transactions.TransactionalStateRecord`1";
    private const string Participant = "Orleans.Transactions.ParticipantId";

    public static bool Is<T>() => Known<T>.IsRecord;

    /// <summary>A transaction of a single grain has none.</summary>
    public static HashSet<object> ParticipantsOf(object? record)
    {
        var managers = Items(Get(record, "PendingStates")).Select(pending => Get(pending, "TransactionManager"));
        var commits = Get(Get(record, "Metadata"), "CommitRecords") as IDictionary;
        var writers = Items(commits?.Values).SelectMany(commit => Items(Get(commit, "WriteParticipants")));
        return [.. managers.Concat(writers).OfType<object>().Where(each => Get(each, "Reference") is not null)];
    }

    /// <summary>
    /// System.Text.Json writes a participant's properties, but cannot read them, because they have no setters. The
    /// returned options can. The JSON stays the same, so the rows of releases before 0.7.0 get their participants too.
    /// </summary>
    public static JsonSerializerOptions WithParticipants(JsonSerializerOptions options) =>
        new(options) { TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(AddSetters) };

    private static void AddSetters(JsonTypeInfo type)
    {
        if (type.Type.FullName != Participant)
            return;
        foreach (var property in type.Properties)
        {
            var field = type.Type.GetField(
                $"<{(property.AttributeProvider as MemberInfo)?.Name}>k__BackingField",
                BindingFlags.Instance | BindingFlags.NonPublic
            );
            if (field is not null)
                property.Set ??= field.SetValue;
        }
    }

    private static object? Get(object? owner, string property) =>
        owner?.GetType().GetProperty(property)?.GetValue(owner);

    private static IEnumerable<object> Items(object? list) => (list as IEnumerable)?.OfType<object>() ?? [];

    private static class Known<T>
    {
        public static readonly bool IsRecord =
            typeof(T).IsGenericType && typeof(T).GetGenericTypeDefinition().FullName == Record;
    }
}
