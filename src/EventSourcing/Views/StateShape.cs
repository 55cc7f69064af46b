using System.Collections;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Providers.Storage;

namespace GrainDb.Providers.Views;

/// <summary>
/// The names and types of a state's fields, at every depth. A member that a release adds is missing in older
/// snapshots, and only the events can fill it.
/// </summary>
internal static class StateShape
{
    public static string HashOf(object state)
    {
        var (lines, seen) = (new SortedSet<string>(StringComparer.Ordinal), new HashSet<Type>());
        for (var open = new Stack<Type>(TypesIn(state)); open.TryPop(out var type); )
        {
            if (!seen.Add(type) || type.IsGenericParameter)
                continue;
            IEnumerable<Type> parts = [];
            if (type.HasElementType)
                parts = [type.GetElementType()!];
            else if (type.IsConstructedGenericType)
                parts = [type.GetGenericTypeDefinition(), .. type.GenericTypeArguments];
            else if (type.IsEnum && !StoredMembers.IsOfDotNet(type))
                lines.UnionWith(Enum.GetNames(type).Select(name => $"{type}.{name} = {Enum.Parse(type, name):D}"));
            else if (!StoredMembers.IsOfDotNet(type) && type != typeof(GrainReference))
            {
                var fields = StoredMembers.Of(type, StoredAs.Snapshot).Data;
                lines.UnionWith(fields.Select(field => $"{type}.{field.Name}: {field.FieldType}"));
                lines.Add($"{type}: {type.BaseType}");
                parts = fields.Select(field => field.FieldType).Append(type.BaseType ?? type);
            }

            foreach (var part in parts)
                open.Push(part);
        }

        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', lines))), 0, 8);
    }

    /// <summary>Only the objects tell which classes stand behind an interface or a base class.</summary>
    private static HashSet<Type> TypesIn(object state)
    {
        var (types, seen) = (new HashSet<Type>(), new HashSet<object>(ReferenceEqualityComparer.Instance));
        for (var open = new Stack<object?>([state]); open.TryPop(out var value); )
        {
            if (
                value is null or GrainReference or Delegate or byte[]
                || IsLeaf(value.GetType())
                || (value is not ValueType && !seen.Add(value))
            )
                continue;
            types.Add(value.GetType());
            foreach (var field in StoredMembers.Of(value.GetType(), StoredAs.Snapshot).Data)
                open.Push(field.GetValue(value));
            foreach (var item in value as IEnumerable ?? Array.Empty<object>())
                open.Push(item);
        }

        return types;
    }

    private static bool IsLeaf(Type type) =>
        type == typeof(string)
        || (StoredMembers.IsOfDotNet(type) && !type.IsGenericType && !type.IsAssignableTo(typeof(IEnumerable)));
}
