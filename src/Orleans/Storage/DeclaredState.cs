using System.Reflection;
using GrainDb.Client.Core.Values;
using Orleans.Providers;

namespace GrainDb.Providers.Storage;

/// <summary>
/// A state that a grain's class declares. A query with another type or storage would misread or miss it.
/// </summary>
internal sealed record DeclaredState(string Name, string Storage, Type Type, bool IsTransactional)
{
    /// <summary>Transactions are another package of Orleans, so their types are known only by name.</summary>
    private const string TransactionalAttribute = "TransactionalStateAttribute",
        TransactionalRecord = "TransactionalStateRecord";

    public string StoredType =>
        IsTransactional ? $"{TransactionalRecord}<{ValueJson.NameOf(Type)}>" : ValueJson.NameOf(Type);

    public static IEnumerable<DeclaredState> AllOf(Type grain)
    {
        var parameters = grain.GetConstructors().SelectMany(each => each.GetParameters()).ToList();
        if (parameters.Exists(each => each.ParameterType == typeof(IPersistentStateFactory)))
            yield break;
        foreach (var parameter in parameters)
        {
            foreach (var attribute in parameter.GetCustomAttributes())
            {
                var isTransactional = attribute.GetType().Name == TransactionalAttribute;
                if (
                    (isTransactional || attribute is PersistentStateAttribute)
                    && parameter.ParameterType.GenericTypeArguments is [var type]
                )
                    yield return new(
                        TextOf(attribute, "StateName") ?? parameter.Name!,
                        StorageOf(TextOf(attribute, "StorageName")),
                        type,
                        isTransactional
                    );
            }
        }

        for (var ancestor = grain; ancestor is not null; ancestor = ancestor.BaseType)
        {
            if (ancestor.IsConstructedGenericType && ancestor.GetGenericTypeDefinition() == typeof(Grain<>))
                yield return new(
                    "state",
                    StorageOf(grain.GetCustomAttributes<StorageProviderAttribute>().FirstOrDefault()?.ProviderName),
                    ancestor.GenericTypeArguments[0],
                    IsTransactional: false
                );
        }
    }

    public bool IsStoredAs(Type asked) =>
        asked == typeof(object)
        || (
            IsTransactional
                ? asked.Name == $"{TransactionalRecord}`1" && asked.GenericTypeArguments[0] == Type
                : asked.IsAssignableFrom(Type) || Type.IsAssignableFrom(asked)
        );

    private static string StorageOf(string? name) => name ?? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    private static string? TextOf(Attribute attribute, string property) =>
        attribute.GetType().GetProperty(property)?.GetValue(attribute) is string { Length: > 0 } text ? text : null;
}
