using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Tests.Requests;

/// <summary>
/// Each folder lists its request bodies in a context of its own: all have the rules of <see cref="JsonBody"/>.
/// </summary>
public sealed class BodyRulesTests
{
    [Fact]
    public void Every_body_is_read_by_the_same_rules()
    {
        var types = typeof(JsonBody).Assembly.GetTypes();
        var bodies = types.Where(type => type.Name.EndsWith("Body", StringComparison.Ordinal)).ToList();
        var readers = types
            .Where(type => type.IsSubclassOf(typeof(JsonSerializerContext)))
            .Select(type => (JsonSerializerContext)type.GetProperty("Default")!.GetValue(null)!)
            .Where(reader => bodies.Exists(body => reader.GetTypeInfo(body) is not null))
            .ToList();

        Assert.NotEmpty(readers);
        Assert.All(readers, reader =>
        {
            Assert.Equal(JsonNamingPolicy.CamelCase, reader.Options.PropertyNamingPolicy);
            Assert.Equal(JsonUnmappedMemberHandling.Disallow, reader.Options.UnmappedMemberHandling);
            Assert.False(reader.Options.AllowDuplicateProperties);
        });
    }
}
