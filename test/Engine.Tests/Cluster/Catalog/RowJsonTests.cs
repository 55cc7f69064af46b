using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Engine.Catalog;

namespace GrainDb.Engine.Tests.Catalog;

/// <summary>
/// The catalog stores its rows as JSON, so the names of their members and enum values are a format. A rename would
/// lose what a release wrote. So the listing may gain lines, and none may go.
/// </summary>
public sealed class RowJsonTests
{
    [Fact]
    public void Every_row_has_the_members_that_are_listed()
    {
        string[] lines =
        [
            .. typeof(MetaRowsJson)
                .GetProperties()
                .Select(property => property.GetValue(MetaRowsJson.Default))
                .OfType<JsonTypeInfo>()
                .SelectMany(Describe)
                .Order(StringComparer.Ordinal),
        ];

        GeneratedFile.Check("test/Cluster.Tests/Meta/RowJson.txt", lines);
    }

    private static IEnumerable<string> Describe(JsonTypeInfo info) =>
        info.Type.IsEnum
            ? Enum.GetValues(info.Type)
                .Cast<object>()
                .Select(value => $"{info.Type.Name} = {JsonSerializer.Serialize(value, info)}")
            : info
                .Properties.Where(member => member.Set is not null || member.AssociatedParameter is not null)
                .Select(member =>
                    $"{info.Type.Name}.{member.Name}: {NameOf(member.PropertyType)}"
                    + (member.IsRequired ? ", required" : "")
                );

    private static string NameOf(Type type) =>
        type.IsGenericType
            ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
            : type.Name;
}
